"""OpenAI's Files and Batches APIs, implemented by the gateway for every provider."""
