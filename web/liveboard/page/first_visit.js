// Runs before the first paint: a visitor sees two screens until they close the second one.
try {
  if (!Object.entries(localStorage).some(([item, value]) => item.endsWith("liveboard-one-screen") && value)) document.documentElement.dataset.twoScreens = "";
} catch {
  document.documentElement.dataset.twoScreens = "";
}
