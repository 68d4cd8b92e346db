import io.lettuce.core.RedisClient;
import java.util.List;
import java.util.Scanner;

/** Lettuce follows failovers. The arguments are the ports of the Sentinels. */
public class LettuceSentinel {
    public static void main(String[] ports) {
        var answers = new Scanner(System.in);
        try (var client = RedisClient.create("redis-sentinel://127.0.0.1:" + String.join(",127.0.0.1:", ports) + "#main")) {
            var primary = client.connect().sync();
            for (String stage : List.of("start", "planned", "killed")) {
                if (!stage.equals("start")) {
                    System.out.println("ask " + stage);
                    answers.nextLine();
                }
                primary.set(stage, "1");
                System.out.println("ok " + stage);
            }
        }
    }
}
