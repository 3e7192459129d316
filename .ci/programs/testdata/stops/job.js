// The Node programs of stops.sh: job.js ROLE ARG calls the function ROLE.
const { execSync } = require("child_process");

const roles = {
  serve(seconds) {
    const cleanUp = () => {
      execSync(`sleep ${seconds} && touch ok`);
      process.exit();
    };
    process.on("SIGTERM", () => setTimeout(cleanUp, 500));
    execSync("touch up");
    setInterval(() => {}, 1000);
  },
  // The handler cannot run before the last step has ended.
  deploy() {
    process.on("SIGTERM", () => process.exit(1));
    for (const step of ["sh step", "sleep 8", "touch bad"]) execSync(step);
  },
  plain() {
    execSync("sh step; touch bad");
  },
};
roles[process.argv[2]](process.argv[3]);
