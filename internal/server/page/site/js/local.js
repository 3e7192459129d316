"use strict";
if (location.protocol === "file:") {
    document.querySelector("#local")?.removeAttribute("hidden");
}
