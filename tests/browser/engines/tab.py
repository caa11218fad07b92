"""What a person does in a browser that Selenium drives, and what the browser's console says."""

import json
from pathlib import Path
from typing import Any

from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.common.actions.action_builder import ActionBuilder
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webdriver import WebDriver
from selenium.webdriver.remote.webelement import WebElement

from tests.waiting import wait_until

WIDTH = 1280
HEIGHT = 800
PATIENCE_S = 60
POLL_S = 0.1
USABLE = """return [...document.querySelectorAll(arguments[0])]
  .find((each) => each.getClientRects().length > 0 && !each.disabled && each.ariaDisabled !== "true")"""


class Tab:
    """One tab of 1280 by 800 px. The browser's `home` has its downloads."""

    def __init__(self, driver: WebDriver, home: Path) -> None:
        self.driver = driver
        self._home = home
        self.resize(WIDTH, HEIGHT)

    def resize(self, width: int, height: int) -> None:
        frame = self.evaluate("({ width: outerWidth - innerWidth, height: outerHeight - innerHeight })")
        self.driver.set_window_size(width + frame["width"], height + frame["height"])

    def evaluate(self, expression: str) -> Any:
        return self.driver.execute_script(f"return {expression}")

    def wait_for(self, selector: str) -> WebElement:
        """The first such element that is shown and enabled."""
        element: WebElement = wait_until(
            lambda: self.driver.execute_script(USABLE, selector), selector, PATIENCE_S, POLL_S
        )
        return element

    def text(self, selector: str) -> str:
        return str(self.driver.find_element(By.CSS_SELECTOR, selector).get_property("textContent"))

    def wait_for_text(self, selector: str, text: str) -> None:
        wait_until(lambda: text in self.text(selector), f"{text!r} in {selector}", PATIENCE_S, POLL_S)

    def click(self, selector: str) -> None:
        element = self.wait_for(selector)
        self.driver.execute_script("arguments[0].scrollIntoView({ block: 'center', behavior: 'instant' })", element)
        element.click()

    def type(self, keys: str) -> None:
        ActionChains(self.driver).send_keys(keys).perform()

    def press_with_control(self, key: str) -> None:
        ActionChains(self.driver).key_down(Keys.CONTROL).send_keys(key).key_up(Keys.CONTROL).perform()

    def drag(self, *points: tuple[int, int]) -> None:
        """A single point is a click."""
        actions = ActionBuilder(self.driver, duration=0)
        actions.pointer_action.move_to_location(*points[0]).pointer_down()
        for point in points[1:]:
            actions.pointer_action.move_to_location(*point)
        actions.pointer_action.pointer_up()
        actions.perform()

    def downloaded(self, suffix: str) -> Path:
        """Waits for the one file of this type. Both browsers write to another name first."""

        def finished() -> list[Path]:
            return [path for path in self._home.glob(f"*.{suffix}") if path.stat().st_size > 0]

        [path] = wait_until(finished, f"a download of type {suffix}", PATIENCE_S, POLL_S)
        return Path(path)

    def console(self) -> list[str]:
        """What `recorder.js` has heard from all pages of this tab."""
        return list(json.loads(self.evaluate("sessionStorage.getItem('console') ?? '[]'")))
