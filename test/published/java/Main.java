package published;

import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Objects;

/** Runs the checks of all Java clients in one JVM, against the cluster that test/published/run.sh has started. */
public final class Main {
    static final String HOST = "127.0.0.1";
    static final int PORT = Integer.parseInt(System.getenv("REPLICA_PORT"));
    static final boolean SECURED = System.getenv("SETUP").equals("tls");
    /** The timeout of all calls. The clients' defaults of about a second are too short for a busy machine. */
    static final int TIMEOUT_MS = 30_000;
    /** Whether Aerospike's clients keep their own timeouts instead. */
    static boolean defaultTimeouts;

    interface Check {
        void run() throws Exception;
    }

    private static boolean failed;

    public static void main(String[] args) throws Exception {
        if (SECURED) {
            trustCluster();
        }
        run("Aerospike's client", AerospikeChecks::run);
        run("Spring Data Aerospike", SpringChecks::run);
        run("Oxia's client", OxiaChecks::run);
        exit();
    }

    /** Ends the JVM, with an error status if a check has failed. */
    static void exit() {
        System.exit(failed ? 1 : 0);
    }

    /** Runs a check, and continues if it fails. */
    static void run(String name, Check check) {
        try {
            check.run();
        } catch (Exception | AssertionError e) {
            failed = true;
            System.err.println("FAIL: " + name);
            e.printStackTrace();
        }
    }

    static void expect(Object want, Object got) {
        if (!Objects.equals(want, got)) {
            throw new AssertionError("expected " + want + ", got " + got);
        }
    }

    /** Makes the cluster's authority the JVM's default trust store, which is the only one that Oxia's client uses. */
    private static void trustCluster() throws Exception {
        String certs = System.getenv("CLUSTER_DIR") + "/certs/";
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        try (var in = new FileInputStream(certs + "ca.crt"); var out = new FileOutputStream(certs + "trust.p12")) {
            store.setCertificateEntry("arion", CertificateFactory.getInstance("X.509").generateCertificate(in));
            store.store(out, "public".toCharArray());
        }
        System.setProperty("javax.net.ssl.trustStore", certs + "trust.p12");
        System.setProperty("javax.net.ssl.trustStorePassword", "public");
    }
}
