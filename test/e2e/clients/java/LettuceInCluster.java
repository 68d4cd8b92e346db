import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.cluster.RedisClusterClient;
import java.util.Scanner;
import java.util.stream.IntStream;

/** Lettuce follows a changing cluster. The arguments are a node's port and the stages. */
public class LettuceInCluster {
    public static void main(String[] args) {
        var answers = new Scanner(System.in);
        var keys = IntStream.range(0, 100).mapToObj(i -> "key:" + i).toArray(String[]::new);
        try (var client = RedisClusterClient.create("redis://127.0.0.1:" + args[0])) {
            var cluster = client.connect().sync();
            for (int round = 1; round < args.length; round++) {
                System.out.println("ask " + args[round]);
                answers.nextLine();
                if (args[round].equals("killed")) { // an application would turn on periodic refreshes
                    client.refreshPartitions();
                }
                for (var key : keys) {
                    expect(cluster.incr(key), round);
                }
                for (var pair : cluster.mget(keys)) { // one pipelined MGET for each slot
                    expect(pair.getValue(), round);
                }
                expect(cluster.eval("return redis.call('GET', KEYS[1])", ScriptOutputType.VALUE, keys[0]), round);
                expect(cluster.spublish("news", args[round]), 0);
                System.out.println("ok " + args[round]);
            }
        }
    }

    static void expect(Object got, int want) {
        if (!String.valueOf(got).equals(String.valueOf(want))) {
            throw new AssertionError("got " + got + ", want " + want);
        }
    }
}
