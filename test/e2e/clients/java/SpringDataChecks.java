import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.springframework.cache.Cache;
import org.springframework.dao.DataAccessException;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.stream.MapRecord;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.data.redis.listener.ChannelTopic;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** Spring Data Redis over Lettuce: SpringDataChecks URL. doc.go names the checks. */
public class SpringDataChecks {
    interface Check {
        void run() throws Exception;
    }

    static final BufferedReader rig = new BufferedReader(new InputStreamReader(System.in));
    static URI address;
    static LettuceConnectionFactory connections;
    static StringRedisTemplate template;

    static LettuceConnectionFactory connect(String password) {
        RedisStandaloneConfiguration server = new RedisStandaloneConfiguration(address.getHost(), address.getPort());
        server.setPassword(password);
        LettuceConnectionFactory factory = new LettuceConnectionFactory(server);
        factory.afterPropertiesSet();
        factory.start();
        return factory;
    }

    /** Has the rig do something to the server; applications_test.go says what there is. */
    static void ask(String fault) throws Exception {
        System.out.println("ask " + fault);
        if (rig.readLine() == null) {
            throw new IllegalStateException("the rig is gone");
        }
    }

    static void equal(Object got, Object want) {
        if (!Objects.equals(got, want)) {
            throw new AssertionError("got " + got + ", want " + want);
        }
    }

    static void fails(String text, Runnable call) {
        try {
            call.run();
        } catch (DataAccessException e) {
            for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                if (String.valueOf(cause.getMessage()).contains(text)) {
                    return;
                }
            }
            throw e;
        }
        throw new AssertionError("no error that says " + text);
    }

    static void password() {
        LettuceConnectionFactory strange = connect("");
        fails("NOAUTH", () -> new StringRedisTemplate(strange).opsForValue().get("x"));
        strange.destroy();
    }

    static void templates() {
        template.opsForValue().set("a", "1", Duration.ofSeconds(60));
        equal(template.opsForValue().increment("a"), 2L);
        equal(template.getExpire("a") > 50, true);
        equal(template.opsForValue().setIfAbsent("a", "x"), false);
        template.opsForHash().putAll("h", Map.of("f", "1", "g", "2"));
        equal(template.opsForHash().entries("h"), Map.of("f", "1", "g", "2"));
        template.opsForZSet().add("z", "low", 1);
        template.opsForZSet().add("z", "high", 2.5);
        equal(List.copyOf(template.opsForZSet().reverseRange("z", 0, -1)), List.of("high", "low"));
        RedisScript<Long> script = RedisScript.of("return redis.call('INCRBY', KEYS[1], ARGV[1])", Long.class);
        equal(template.execute(script, List.of("a"), "40"), 42L);
        MapRecord<String, String, String> entry = MapRecord.create("s", Map.of("k", "v"));
        template.opsForStream().add(entry);
        equal(template.opsForStream().read(StreamOffset.fromStart("s")).get(0).getValue(), Map.of("k", "v"));
    }

    static void transaction() {
        List<Object> replies = template.execute(new SessionCallback<List<Object>>() {
            @Override
            @SuppressWarnings("unchecked")
            public <K, V> List<Object> execute(RedisOperations<K, V> operations) {
                RedisOperations<String, String> own = (RedisOperations<String, String>) operations;
                own.watch("t");
                own.multi();
                own.opsForValue().set("t", "1");
                own.opsForValue().increment("t");
                return own.exec();
            }
        });
        equal(replies, List.of(true, 2L));
    }

    /** Only the methods that return something wait until the server has done it. */
    static void cache() {
        Cache cache = RedisCacheManager.create(connections).getCache("answers");
        equal(cache.get("a", () -> "made"), "made");
        equal(cache.get("a", () -> "made again"), "made");
        equal(cache.evictIfPresent("a"), true);
        equal(cache.get("a"), null);
        equal(cache.putIfAbsent("b", "x"), null);
        cache.invalidate();
        equal(cache.get("b"), null);
    }

    static void listener() throws Exception {
        LinkedBlockingQueue<String> heard = new LinkedBlockingQueue<>();
        RedisMessageListenerContainer container = new RedisMessageListenerContainer();
        container.setConnectionFactory(connections);
        container.addMessageListener((message, pattern) -> heard.add(new String(message.getBody())), new ChannelTopic("news"));
        container.afterPropertiesSet();
        container.start(); // returns when it has subscribed
        template.convertAndSend("news", "hello");
        equal(heard.poll(10, TimeUnit.SECONDS), "hello");
        container.destroy();
    }

    static void cut() throws Exception {
        template.opsForValue().set("kept", "1");
        ask("cut");
        equal(template.opsForValue().increment("kept"), 2L);
    }

    static void restart() throws Exception {
        template.opsForValue().set("kept", "3");
        ask("restart");
        equal(template.opsForValue().increment("kept"), 4L);
    }

    static void full() throws Exception {
        ask("full");
        fails("OOM", () -> template.opsForValue().set("more", "1"));
        ask("room");
        template.opsForValue().set("more", "1");
    }

    public static void main(String[] args) {
        address = URI.create(args[0]);
        connections = connect(address.getUserInfo().substring(1));
        template = new StringRedisTemplate(connections);
        Map<String, Check> checks = new LinkedHashMap<>();
        checks.put("password", SpringDataChecks::password);
        checks.put("templates", SpringDataChecks::templates);
        checks.put("transaction", SpringDataChecks::transaction);
        checks.put("cache", SpringDataChecks::cache);
        checks.put("listener", SpringDataChecks::listener);
        checks.put("cut", SpringDataChecks::cut);
        checks.put("restart", SpringDataChecks::restart);
        checks.put("full", SpringDataChecks::full);
        checks.forEach((name, check) -> {
            try {
                check.run();
                System.out.println("ok " + name);
            } catch (Throwable e) { // whatever it is, the other checks go on
                System.out.println(("failed " + name + ": " + e).replace('\n', ' '));
            }
        });
        System.exit(0); // Lettuce's threads would keep the process alive
    }
}
