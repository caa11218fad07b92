// Runs before the first paint: a visitor sees two screens until they close the second one.
try {
  if (!localStorage.getItem("liveboard-one-screen")) document.documentElement.dataset.twoScreens = "";
} catch {
  document.documentElement.dataset.twoScreens = "";
}
