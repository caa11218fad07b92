import dev.langchain4j.model.chat.response.ChatResponse;
import dev.langchain4j.model.chat.response.StreamingChatResponseHandler;
import dev.langchain4j.model.openai.OpenAiStreamingChatModel;
import java.util.concurrent.CompletableFuture;

/** Streams one answer with LangChain4j, and prints each tool call or the first error. */
public class LangChain {
    public static void main(String[] arguments) {
        var model = OpenAiStreamingChatModel.builder().baseUrl(arguments[0]).apiKey(System.getenv("QUARTET_KEY")).modelName(arguments[1]);
        var answer = new CompletableFuture<ChatResponse>();
        model.temperature(0.0).build().chat("hello", new StreamingChatResponseHandler() {
            public void onPartialResponse(String text) {}
            public void onCompleteResponse(ChatResponse response) { answer.complete(response); }
            public void onError(Throwable error) { answer.completeExceptionally(error); }
        });
        try {
            for (var call : answer.join().aiMessage().toolExecutionRequests()) {
                System.out.println(call.name() + " " + call.arguments());
            }
        } catch (RuntimeException error) {
            System.out.println("error: " + error);
        }
        System.exit(0);
    }
}
