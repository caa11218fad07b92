// Keeps what a page reports to the console, across the tab's navigations. `recording.py` runs it before each page's scripts.

{
  const record = (message) => {
    const earlier = JSON.parse(sessionStorage.getItem("console") ?? "[]");
    sessionStorage.setItem("console", JSON.stringify([...earlier, `${location.pathname}: ${message}`]));
  };
  for (const level of ["error", "warn"]) console[level] = (...parts) => record(parts.join(" "));
  const failure = (event) => event.message ?? `${event.target.src ?? event.target.href} did not load`;
  addEventListener("error", (event) => record(failure(event)), { capture: true });
  addEventListener("unhandledrejection", (event) => record(event.reason));
  addEventListener("securitypolicyviolation", (event) =>
    record(`${event.violatedDirective} forbids ${event.blockedURI}`),
  );
}
