"""A bot that keeps a summary of a board's notes on that board.

[plugins.board_summary]
file = "board_summary.py"
board = "retro"                  # the board at /liveboard/retro
key = { env = "SUMMARY_KEY" }    # a key of the gateway; its budget also holds across restarts
"""

import trio
from pydantic import BaseModel, Field

from host.api import Duration, OutageLog, PluginContext, PluginInfo, Secret, ServiceError, Task, TokenBucket, hookimpl
from plugins.gateway.extension import ModelError, Models
from plugins.liveboard.extension import Board, BoardError, Boards

PROMPT = "Sum up these notes from a whiteboard in three sentences at most."


class Settings(BaseModel):
    board: str = "retro"
    model: str = "demo"
    key: Secret | None = None
    pause: Duration = Field(10.0, gt=0, description="How long the bot collects changes, or waits after a failure.")
    calls_per_day: int = Field(100, ge=1)


class Bot:
    def __init__(self, ctx: PluginContext) -> None:
        self.ctx = ctx
        self.config: Settings = ctx.config
        self.notes = self.summary = ""

    async def run(self) -> None:
        config, outage = self.config, OutageLog(self.ctx.log, "the summary could not be updated")
        self.calls = TokenBucket(config.calls_per_day / 86_400, config.calls_per_day, trio.current_time())
        while True:
            try:
                with self.ctx.borrow("liveboard", Boards) as boards:
                    async with boards.open(config.board, author="Summary") as board:
                        while True:
                            await self.update(board)
                            outage.recovered()
                            await board.changes()  # never the bot's own
                            await trio.sleep(config.pause)
            except (BoardError, ModelError, ServiceError) as error:
                outage.failed(error)
                await trio.sleep(config.pause)

    async def update(self, board: Board) -> None:
        objects = await board.read()
        notes = [each for each in objects if each.kind == "note" and each.text and not each.is_own]
        text = "\n".join(sorted(note.text for note in notes))
        if text != self.notes:  # a moved note or a failed write costs nothing
            self.summary, self.notes = await self.ask(text) if text else "", text
        old = [each for each in objects if each.is_own]
        if [each.text for each in old] == [self.summary]:
            return
        # A new note each time, because a note that stays keeps all its edits.
        if self.summary:
            x = max(each.x + each.width for each in objects if not each.is_own) + 40
            y = min(note.y for note in notes)
            await board.add("note", text=self.summary, x=x, y=y, width=320, fill="#cfe8ff")
        for each in old:
            await board.remove(each.id)

    async def ask(self, notes: str) -> str:
        if not self.calls.try_take(1, trio.current_time()):
            raise ModelError("the bot has used its calls_per_day", 429)
        messages = [{"role": "system", "content": PROMPT}, {"role": "user", "content": notes[:20_000]}]
        body = {"model": self.config.model, "messages": messages, "max_tokens": 200}
        with self.ctx.borrow("gateway", Models) as models:
            answer = await models.chat(body, key=self.config.key.reveal() if self.config.key else "")
        summary = (answer["choices"][0]["message"]["content"] or "The model gave no summary.")[:950]
        return summary + "\n(Some notes were left out.)" * (len(notes) > 20_000)


@hookimpl
def quartet_info() -> PluginInfo:
    return PluginInfo(
        summary="Sums up the notes of a board.",
        requires_api="1.5",
        requires=("liveboard", "gateway"),
        services=frozenset({"postgres"}),  # for the singleton task
        config=Settings,
    )


@hookimpl
def quartet_tasks(ctx: PluginContext) -> list[Task]:
    return [Task("summary", Bot(ctx).run, singleton=True)]
