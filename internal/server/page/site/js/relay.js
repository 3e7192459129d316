import { Stream } from "./stream.js";
const tabs = new Set();
let stream;
function tell(message) {
    for (const tab of tabs) {
        tab.postMessage(message);
    }
}
addEventListener("connect", (e) => {
    const [tab] = e.ports;
    tabs.add(tab);
    tab.onmessage = () => {
        tabs.delete(tab);
        if (tabs.size === 0) {
            stream?.close();
        }
    };
    stream?.close();
    stream = new Stream("../api/live", (news) => tell({ news }), (lost) => tell({ lost }));
});
setInterval(() => tell({}), 1000);
