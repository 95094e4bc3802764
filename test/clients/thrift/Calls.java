import io.github.arionkv.store.*;
import java.io.FileInputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.UUID;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.thrift.protocol.TBinaryProtocol;
import org.apache.thrift.protocol.TCompactProtocol;
import org.apache.thrift.protocol.TProtocolFactory;
import org.apache.thrift.transport.TSocket;
import org.apache.thrift.transport.layered.TFramedTransport;

/** Makes every call with a generated client: java Calls PORT TABLE CA_FILE USER PASSWORD. */
public class Calls {
  public static void main(String[] args) throws Exception {
    var sockets = trusting(args[2]).getSocketFactory();
    for (boolean framed : List.of(true, false)) {
      for (TProtocolFactory protocol : List.of(new TBinaryProtocol.Factory(), new TCompactProtocol.Factory())) {
        try (var socket = new TSocket(sockets.createSocket("127.0.0.1", Integer.parseInt(args[0])))) {
          var client = new Store.Client(protocol.getProtocol(framed ? new TFramedTransport(socket) : socket));
          client.login(new Credentials().setUser(args[3]).setPassword(args[4]));
          everyCall(client, args[1]);
        }
      }
    }
    System.out.println("passed");
  }

  static void everyCall(Store.Client client, String table) throws Exception {
    var key = bytes(UUID.randomUUID().toString());
    client.put(table, key, bytes("a"), bytes("text"), new WriteOptions().setTtl_seconds(3600));
    expect(bytes("text"), client.get(table, key, bytes("a")).value);
    expect(true, client.ttl(table, key, bytes("a")).ttl_seconds > 3000);
    try {
      throw new AssertionError("the sum of a text is " + client.increment(table, key, bytes("a"), 1, null));
    } catch (StoreError e) {
      expect(ErrorCode.NOT_A_NUMBER, e.code);
    }
    client.remove(table, key, bytes("a"), null);
    expect(false, client.exists(table, key, bytes("a")));
    for (int i = 0; i < 2; i++) {
      expect(5L, client.increment(table, key, bytes("n"), 5, new WriteOptions().setRequest_id("once")));
    }
    var check = new Check(bytes("n"), CheckKind.INT_EQUAL).setOperand(bytes("5"));
    expect(true, client.check_and_set(table, key, check, new Item(bytes("b"), bytes("v")), null).applied);
    client.multi_put(table, key, List.of(new Item(bytes("c"), bytes("v")), new Item(bytes("d"), bytes("v"))), null);
    client.multi_remove(table, key, List.of(bytes("c"), bytes("n")), null);
    expect(List.of("d"), sortKeys(client.multi_get(table, key, List.of(bytes("c"), bytes("d"))).records));
    expect(List.of("d", "b"), sortKeys(client.multi_get_range(table, key, new Range().setReverse(true)).records));
    expect(2L, client.count_sort_keys(table, key));
    expect(List.of("b", "d"), sortKeys(client.scan(table, client.get_scanner(table, key), null).records));
    long found = 0;
    for (String scanner : client.get_unordered_scanners(table, 3)) {
      var selection = new Range().setLimit(5);
      do {
        Page page = client.scan(table, scanner, selection);
        found += page.records.stream().filter(r -> r.hash_key.equals(key)).count();
        selection.setCursor(page.cursor);
      } while (selection.isSetCursor());
    }
    expect(2L, found);
  }

  static SSLContext trusting(String caFile) throws Exception {
    var authorities = KeyStore.getInstance(KeyStore.getDefaultType());
    authorities.load(null, null);
    try (var in = new FileInputStream(caFile)) {
      authorities.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(in));
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(authorities);
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }

  static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
  }

  static List<String> sortKeys(List<StoredRecord> records) {
    return records.stream().map(r -> new String(r.getSort_key(), StandardCharsets.UTF_8)).toList();
  }

  static void expect(Object want, Object got) {
    if (!want.equals(got)) {
      throw new AssertionError("want " + want + ", got " + got);
    }
  }
}
