// One fault of each kind that `recorder.js` must hear.

console.warn("a warning");
document.head.append(Object.assign(document.createElement("script"), { src: "/assets/nowhere.js" }));
document.head.append(Object.assign(document.createElement("style"), { textContent: "p {}" }));
Promise.reject(new Error("a rejection"));
throw new Error("an exception");
