// Browsers run no modules in a page that is opened as a file, so this script is not one.

if (location.protocol === "file:") {
  document.querySelector("#local")?.removeAttribute("hidden");
}
