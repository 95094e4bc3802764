package published;

import com.aerospike.client.Host;
import com.aerospike.client.policy.ClientPolicy;
import java.util.Collection;
import java.util.List;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.data.aerospike.config.AbstractAerospikeDataConfiguration;
import org.springframework.data.aerospike.config.AerospikeDataSettings;
import org.springframework.data.aerospike.mapping.Document;
import org.springframework.data.aerospike.repository.AerospikeRepository;
import org.springframework.data.aerospike.repository.config.EnableAerospikeRepositories;
import org.springframework.data.annotation.Id;
import org.springframework.data.domain.PageRequest;
import org.springframework.data.domain.Sort;

/** Spring Data Aerospike. */
public final class SpringChecks {
    @Document(collection = "coupons")
    public record Coupon(@Id String id, int percent) {}

    public interface Coupons extends AerospikeRepository<Coupon, String> {
        List<Coupon> findByPercentGreaterThan(int percent);
    }

    @Configuration
    @EnableAerospikeRepositories(considerNestedRepositories = true)
    public static class Settings extends AbstractAerospikeDataConfiguration {
        @Override
        protected Collection<Host> getHosts() {
            return List.of(AerospikeChecks.host());
        }

        @Override
        protected ClientPolicy getClientPolicy() {
            return AerospikeChecks.configure(super.getClientPolicy());
        }

        @Override
        protected void configureDataSettings(AerospikeDataSettings settings) {
            settings.setNamespace("test");
            settings.setScansEnabled(true);
        }
    }

    static void run() {
        try (var context = new AnnotationConfigApplicationContext(Settings.class)) {
            Coupons coupons = context.getBean(Coupons.class);
            for (int n = 1; n <= 40; n++) {
                coupons.save(new Coupon("c" + n, n));
                Main.expect((long) n, coupons.count());
            }
            Main.expect(new Coupon("c7", 7), coupons.findById("c7").orElseThrow());
            Main.expect(4, coupons.findByPercentGreaterThan(36).size());
            coupons.deleteById("c7");
            Main.expect(39L, coupons.findAll(PageRequest.of(0, 2, Sort.by("percent"))).getTotalElements());
            coupons.deleteAll();
            Main.expect(0L, coupons.count());
        }
    }
}
