import io.lettuce.core.RedisURI;
import java.util.Scanner;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import redis.clients.jedis.HostAndPort;

/** Appends to lists in a cluster, as TestClusterOfShards asks. The arguments are a library and some members' ports. */
public class AppendInCluster {
    public static void main(String[] args) {
        var ports = Stream.of(args).skip(1).map(Integer::valueOf);
        var append = args[0].equals("Jedis") ? jedis(ports) : lettuce(ports);
        System.out.println("answer ok");
        for (var words = new Scanner(System.in); words.hasNext(); ) {
            words.next("append");
            try {
                append.accept(words.next(), words.next());
                System.out.println("answer ok");
            } catch (RuntimeException e) {
                System.out.println("answer " + e);
            }
        }
        System.exit(0);
    }

    static BiConsumer<String, String> jedis(Stream<Integer> ports) {
        var seeds = ports.map(port -> new HostAndPort("127.0.0.1", port)).collect(Collectors.toSet());
        return redis.clients.jedis.RedisClusterClient.create(seeds)::rpush;
    }

    static BiConsumer<String, String> lettuce(Stream<Integer> ports) {
        var seeds = ports.map(port -> RedisURI.create("redis://127.0.0.1:" + port + "?timeout=10s")).toList();
        return io.lettuce.core.cluster.RedisClusterClient.create(seeds).connect().sync()::rpush;
    }
}
