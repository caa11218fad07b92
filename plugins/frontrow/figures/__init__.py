"""The figures of the article: the reader orders the steps of two buyers, and the real code carries them out."""
