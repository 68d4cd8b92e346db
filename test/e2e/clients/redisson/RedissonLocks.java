import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.URI;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisException;
import org.redisson.config.Config;

/** Redisson's locks, whose release publishes a message from a script: RedissonLocks URL. doc.go names the checks. */
public class RedissonLocks {
    interface Check {
        void run() throws Exception;
    }

    static final BufferedReader rig = new BufferedReader(new InputStreamReader(System.in));
    static URI address;
    static RedissonClient holder;
    static RedissonClient rival;
    static int counter;

    static RedissonClient connect(String password) {
        Config config = new Config().setPassword(password);
        config.useSingleServer().setAddress("redis://" + address.getHost() + ":" + address.getPort())
                .setConnectionMinimumIdleSize(1).setTimeout(60_000).setConnectTimeout(60_000)
                .setRetryAttempts(password == null ? 0 : 60);
        return Redisson.create(config);
    }

    static void ask(String fault) throws Exception {
        System.out.println("ask " + fault);
        expect(rig.readLine() != null, "the rig is gone");
    }

    static void expect(boolean holds, String otherwise) {
        if (!holds) {
            throw new AssertionError(otherwise);
        }
    }

    static void fails(String text, Runnable call) {
        try {
            call.run();
        } catch (RedisException e) {
            StringWriter causes = new StringWriter();
            e.printStackTrace(new PrintWriter(causes));
            expect(causes.toString().contains(text), "got " + e + ", want " + text);
            return;
        }
        throw new AssertionError("got no error, want " + text);
    }

    /** Holds a lock while something happens, and then hands it to the rival. */
    static void holdDuring(String name, Check event) throws Exception {
        holder.getLock(name).lock(5, TimeUnit.MINUTES);
        event.run();
        expect(!rival.getLock(name).tryLock(), "two clients have the lock");
        holder.getLock(name).unlock();
        rival.getLock(name).lock();
        rival.getLock(name).unlock();
    }

    static void count(RedissonClient client) {
        RLock lock = client.getLock("counter");
        for (int i = 0; i < 50; i++) {
            lock.lock();
            int seen = counter;
            Thread.yield();
            counter = seen + 1;
            lock.unlock();
        }
    }

    static void check(String name, Check check) {
        try {
            check.run();
            System.out.println("ok " + name);
        } catch (Exception | AssertionError e) {
            System.out.println("failed " + name + ": " + e);
        }
    }

    public static void main(String[] args) {
        address = URI.create(args[0]);
        String password = address.getUserInfo().substring(1);
        holder = connect(password);
        rival = connect(password);
        check("locks", () -> holdDuring("a", () -> {}));
        check("exclusion", () -> {
            Thread other = Thread.ofPlatform().start(() -> count(rival));
            count(holder);
            other.join();
            expect(counter == 100, "the counter is " + counter);
        });
        check("password", () -> fails("NOAUTH", () -> connect(null).getLock("a").tryLock()));
        check("cut", () -> holdDuring("b", () -> ask("cut")));
        check("restart", () -> holdDuring("c", () -> ask("restart")));
        check("full", () -> {
            ask("full");
            fails("RedisOutOfMemoryException", () -> holder.getLock("d").tryLock());
            ask("room");
            holdDuring("d", () -> {});
        });
        System.exit(0); // the client without a password may have left threads
    }
}
