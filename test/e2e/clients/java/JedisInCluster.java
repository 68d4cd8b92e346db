import java.util.Scanner;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;

/** Jedis follows a changing cluster. The arguments are a node's port and the stages. */
public class JedisInCluster {
    public static void main(String[] args) {
        var answers = new Scanner(System.in);
        try (var cluster = RedisClusterClient.create(new HostAndPort("127.0.0.1", Integer.parseInt(args[0])))) {
            for (int round = 1; round < args.length; round++) {
                System.out.println("ask " + args[round]);
                answers.nextLine();
                for (int i = 0; i < 100; i++) {
                    expect(cluster.incr("key:" + i), round);
                }
                try (var pipeline = cluster.pipelined()) { // it follows no ASK, so it avoids key:0
                    var one = pipeline.get("key:1");
                    var other = pipeline.get("key:3");
                    pipeline.sync();
                    expect(one.get(), round);
                    expect(other.get(), round);
                }
                expect(cluster.eval("return redis.call('GET', KEYS[1])", 1, "key:0"), round);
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
