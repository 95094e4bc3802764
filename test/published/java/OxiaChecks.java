package published;

import io.oxia.client.api.Notification;
import io.oxia.client.api.OxiaClientBuilder;
import io.oxia.client.api.SyncOxiaClient;
import io.oxia.client.api.options.PutOption;
import io.oxia.client.auth.TokenAuthentication;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Oxia's Java client. */
final class OxiaChecks {
    private static SyncOxiaClient connect() throws Exception {
        var builder = OxiaClientBuilder.create(Main.HOST + ":" + Main.PORT);
        if (Main.SECURED) {
            builder.enableTls(true).authentication(new TokenAuthentication(System.getenv("TOKEN")));
        }
        return builder.requestTimeout(Duration.ofMillis(Main.TIMEOUT_MS)).syncClient();
    }

    static void run() throws Exception {
        try (var client = connect()) {
            var version = client.put("/java/job", "waiting".getBytes()).version();
            client.put("/java/job", "running".getBytes(), Set.of(PutOption.IfVersionIdEquals(version.versionId())));
            Main.expect("running", new String(client.get("/java/job").value()));

            var seen = new LinkedBlockingQueue<Notification>();
            client.notifications(seen::add);
            for (int n = 0; seen.poll(50, TimeUnit.MILLISECONDS) == null; n++) { // it subscribes in the background
                Main.expect(true, n < Main.TIMEOUT_MS / 50);
                client.put("/java/job", new byte[0]);
            }
            try (var owner = connect()) {
                owner.put("/java/host", new byte[0], Set.of(PutOption.AsEphemeralRecord));
                Main.expect(List.of("/java/host", "/java/job"), client.list("/java/", "/java//"));
            }
            Notification next;
            do {
                next = seen.poll(Main.TIMEOUT_MS, TimeUnit.MILLISECONDS);
            } while (next != null && !(next instanceof Notification.KeyDeleted));
            Main.expect(new Notification.KeyDeleted("/java/host"), next);
        }
    }
}
