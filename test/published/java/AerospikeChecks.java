package published;

import com.aerospike.client.AerospikeClient;
import com.aerospike.client.Bin;
import com.aerospike.client.Host;
import com.aerospike.client.Key;
import com.aerospike.client.Operation;
import com.aerospike.client.Txn;
import com.aerospike.client.Value;
import com.aerospike.client.cdt.ListOperation;
import com.aerospike.client.cdt.ListOrder;
import com.aerospike.client.cdt.ListPolicy;
import com.aerospike.client.cdt.ListReturnType;
import com.aerospike.client.policy.ClientPolicy;
import com.aerospike.client.policy.Policy;
import com.aerospike.client.policy.TlsPolicy;
import com.aerospike.client.policy.WritePolicy;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;

/** Aerospike's Java client. */
final class AerospikeChecks {
    static Host host() {
        return new Host(Main.HOST, Main.SECURED ? "replica1" : null, Main.PORT);
    }

    static ClientPolicy configure(ClientPolicy policy) {
        if (Main.defaultTimeouts) {
            return policy;
        }
        policy.timeout = Main.TIMEOUT_MS;
        policy.loginTimeout = Main.TIMEOUT_MS;
        policy.infoPolicyDefault.timeout = Main.TIMEOUT_MS;
        for (Policy p : List.of(policy.readPolicyDefault, policy.writePolicyDefault, policy.batchPolicyDefault,
                policy.batchParentPolicyWriteDefault, policy.txnVerifyPolicyDefault, policy.txnRollPolicyDefault)) {
            p.setTimeout(Main.TIMEOUT_MS);
        }
        if (Main.SECURED) {
            policy.tlsPolicy = new TlsPolicy();
            policy.user = "app";
            policy.password = System.getenv("PASSWORD");
        }
        return policy;
    }

    static void run() {
        try (var client = new AerospikeClient(configure(new ClientPolicy()), host())) {
            Main.run("transaction and batch", () -> transactionAndBatch(client));
            Main.run("nil result in a write", () -> nilResultKeepsItsPlace(client));
            Main.run("ordered list", () -> orderedListMatchesInTheOrderOfTheRequest(client));
        }
    }

    private static Key key(String name) {
        return new Key("test", "java", name);
    }

    private static List<Value> values(long... numbers) {
        return LongStream.of(numbers).mapToObj(Value::get).toList();
    }

    private static void transactionAndBatch(AerospikeClient client) {
        WritePolicy policy = client.copyWritePolicyDefault();
        policy.txn = new Txn();
        client.put(policy, key("from"), new Bin("balance", 90));
        client.put(policy, key("to"), new Bin("balance", 110));
        client.commit(policy.txn);
        var records = client.get(null, new Key[] {key("from"), key("to")});
        Main.expect(List.of(90, 110), Arrays.stream(records).map(r -> r.getInt("balance")).toList());
    }

    private static void nilResultKeepsItsPlace(AerospikeClient client) {
        client.put(null, key("nil"), new Bin("slots", Arrays.asList(null, 70)));
        var record = client.operate(null, key("nil"), Operation.add(new Bin("visits", 1)),
                ListOperation.get("slots", 0), ListOperation.get("slots", 1), ListOperation.size("slots"));
        Main.expect(Arrays.asList(null, 70L, 2L), record.getList("slots"));
    }

    private static void orderedListMatchesInTheOrderOfTheRequest(AerospikeClient client) {
        var ordered = new ListPolicy(ListOrder.ORDERED, 0);
        client.operate(null, key("list"), ListOperation.appendItems(ordered, "prices", values(10, 20, 30, 40)));
        var record = client.operate(null, key("list"),
                ListOperation.getByValueList("prices", values(40, 10, 30), ListReturnType.VALUE));
        Main.expect(List.of(40L, 10L, 30L), record.getList("prices"));
    }
}
