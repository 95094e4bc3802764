package published;

import com.aerospike.client.AerospikeClient;
import com.aerospike.client.Bin;
import com.aerospike.client.Key;
import com.aerospike.client.policy.ClientPolicy;
import io.oxia.client.api.OxiaClientBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** The first program of each Java client, with the client's default settings. It works as ../test_first.py does. */
public final class First {
    /** Writes a number under a key, and returns what a read of the key then finds. */
    interface RoundTrip {
        int run(String key, int number) throws Exception;
    }

    public static void main(String[] args) {
        Main.defaultTimeouts = true;
        Main.run("the first programs", First::run);
        Main.exit();
    }

    private static void run() throws Exception {
        Path directory = Path.of(System.getenv("CLUSTER_DIR"));
        List<RoundTrip> clients = connect();
        check(clients);
        Files.createFile(directory.resolve("java.connected"));
        while (!Files.exists(directory.resolve("added"))) {
            check(clients);
            Thread.sleep(100);
        }
        check(connect());
        check(clients);
    }

    private static List<RoundTrip> connect() throws Exception {
        var clients = new ArrayList<RoundTrip>();
        var aerospike = retry(() -> new AerospikeClient(new ClientPolicy(), AerospikeChecks.host()));
        clients.add((name, number) -> {
            Key key = new Key("test", "first", name);
            aerospike.put(null, key, new Bin("n", number));
            return aerospike.get(null, key).getInt("n");
        });
        var spring = retry(() -> new AnnotationConfigApplicationContext(SpringChecks.Settings.class));
        var coupons = spring.getBean(SpringChecks.Coupons.class);
        clients.add((key, number) -> {
            coupons.save(new SpringChecks.Coupon(key, number));
            return coupons.findById(key).orElseThrow(AssertionError::new).percent();
        });
        var oxia = retry(() -> OxiaClientBuilder.create(Main.HOST + ":" + Main.PORT).syncClient());
        clients.add((key, number) -> {
            oxia.put(key, Integer.toString(number).getBytes());
            return Integer.parseInt(new String(oxia.get(key).value()));
        });
        return clients;
    }

    private static void check(List<RoundTrip> clients) throws Exception {
        for (RoundTrip client : clients) {
            String key = UUID.randomUUID().toString();
            Main.expect(key.hashCode(), retry(() -> client.run(key, key.hashCode())));
        }
    }

    private static <T> T retry(Callable<T> step) throws Exception {
        for (long began = System.nanoTime(); ; Thread.sleep(1000)) {
            try {
                return step.call();
            } catch (Exception e) {
                if ((System.nanoTime() - began) / 1_000_000 > 2 * Main.TIMEOUT_MS) {
                    throw e;
                }
                System.err.println(e);
            }
        }
    }
}
