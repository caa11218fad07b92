// Streams one answer with the community's go-openai, and prints each tool call or the error.
package main

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/sashabaranov/go-openai"
)

func main() {
	config := openai.DefaultConfig(os.Getenv("QUARTET_KEY"))
	config.BaseURL = os.Args[1]
	messages := []openai.ChatCompletionMessage{{Role: "user", Content: "hello"}}
	request := openai.ChatCompletionRequest{Model: os.Args[2], Messages: messages}
	stream, err := openai.NewClientWithConfig(config).CreateChatCompletionStream(context.Background(), request)
	for err == nil {
		var chunk openai.ChatCompletionStreamResponse
		chunk, err = stream.Recv()
		for _, choice := range chunk.Choices {
			for _, call := range choice.Delta.ToolCalls {
				fmt.Println(call.Function.Name, call.Function.Arguments)
			}
		}
	}
	if err != io.EOF {
		fmt.Println("error:", err)
	}
}
