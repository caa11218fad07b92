"""Translation between the chat APIs, through one internal form.

A request is read into a `Conversation` and written in the provider's API. An `AnswerReader` reads the provider's answer
and calls an `AnswerWriter`, which writes it in the client's API. So each API needs one set of readers and writers,
whatever it is paired with. A field that cannot be translated must be refused or reported to the client.
"""
