import java.util.Arrays;
import java.util.List;
import java.util.Scanner;
import java.util.stream.Collectors;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;

/** Jedis follows failovers. The arguments are the ports of the Sentinels. */
public class JedisSentinel {
    public static void main(String[] ports) {
        var sentinels = Arrays.stream(ports).map(port -> HostAndPort.from("127.0.0.1:" + port)).collect(Collectors.toSet());
        var answers = new Scanner(System.in);
        try (var primary = RedisSentinelClient.builder().masterName("main").sentinels(sentinels).build()) {
            for (String stage : List.of("start", "planned", "killed")) {
                if (!stage.equals("start")) {
                    System.out.println("ask " + stage);
                    answers.nextLine();
                }
                write(primary, stage);
                System.out.println("ok " + stage);
            }
        }
    }

    /** Jedis leaves retries to its caller, and hears of a failover on another thread. */
    static void write(RedisSentinelClient primary, String key) {
        for (long deadline = System.currentTimeMillis() + 10_000; ; ) {
            try {
                primary.set(key, "1");
                return;
            } catch (RuntimeException e) {
                if (System.currentTimeMillis() > deadline) {
                    throw e;
                }
            }
        }
    }
}
