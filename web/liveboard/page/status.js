// The word beside the board's name: whether the page is connected, and whether its changes are saved.

/** @type {Record<string, string>} */
const STATES = { live: "Live", connecting: "Connecting …", offline: "Offline", off: "Plugin off", error: "Stopped" };

/**
 * `waiting` counts operations that the database has not confirmed. `isWriting`: typed text is not an operation yet.
 * `isStalled`: they have waited too long. `isRefused`: the server refused the latest change.
 * @param {{state: string, isDemo: boolean, isViewer: boolean, waiting: number, isWriting: boolean, isStalled: boolean, isRefused: boolean, isFrozen?: boolean, isCommenting?: boolean}} now
 */
export function statusOf({
  state,
  isDemo,
  isViewer,
  waiting,
  isWriting,
  isStalled,
  isRefused,
  isFrozen,
  isCommenting,
}) {
  if (state === "live" && isViewer) return "View only";
  if (isDemo) return STATES[state] ?? state;
  const count = waiting + Number(isWriting);
  if (state !== "live" || isFrozen)
    return (state === "live" ? "Frozen" : (STATES[state] ?? state)) + (count ? ` · ${count} waiting` : "");
  if (count) return isStalled ? `Saving ${count} …` : "Saving …";
  if (isRefused) return "Not saved";
  return isCommenting ? "Comment not posted" : "Saved";
}
