// Streams one answer with openai-go, and prints each finished tool call or the error.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/openai/openai-go/v3"
	"github.com/openai/openai-go/v3/option"
)

func main() {
	client := openai.NewClient(option.WithBaseURL(os.Args[1]), option.WithAPIKey(os.Getenv("QUARTET_KEY")), option.WithMaxRetries(0))
	stream := client.Chat.Completions.NewStreaming(context.Background(), openai.ChatCompletionNewParams{
		Model:       os.Args[2],
		Messages:    []openai.ChatCompletionMessageParamUnion{openai.UserMessage("hello")},
		Temperature: openai.Float(0),
	})
	var answer openai.ChatCompletionAccumulator
	for stream.Next() {
		answer.AddChunk(stream.Current())
		if call, ok := answer.JustFinishedToolCall(); ok {
			fmt.Println(call.Name, call.Arguments)
		}
	}
	if stream.Err() != nil {
		fmt.Println("error:", stream.Err())
	}
}
