import com.openai.client.okhttp.OpenAIOkHttpClient;
import com.openai.helpers.ChatCompletionAccumulator;
import com.openai.models.chat.completions.ChatCompletionCreateParams;

/** Streams one answer with openai-java, and prints each tool call or the error. */
public class Ask {
    public static void main(String[] arguments) {
        var client = OpenAIOkHttpClient.builder().baseUrl(arguments[0]).apiKey(System.getenv("QUARTET_KEY")).maxRetries(0).build();
        var request = ChatCompletionCreateParams.builder().model(arguments[1]).addUserMessage("hello").temperature(0);
        var answer = ChatCompletionAccumulator.create();
        try (var chunks = client.chat().completions().createStreaming(request.build())) {
            chunks.stream().forEach(answer::accumulate);
            for (var call : answer.chatCompletion().choices().get(0).message().toolCalls().orElseThrow()) {
                System.out.println(call.asFunction().function().name() + " " + call.asFunction().function().arguments());
            }
        } catch (RuntimeException error) {
            System.out.println("error: " + error);
        }
        client.close();
    }
}
