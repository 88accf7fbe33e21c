package example;

import highwater.junit.Highwater;
import org.junit.jupiter.api.Test;

class VerdictTest {
    @Test
    void noOrderIsLost() {
        Highwater.test(Billing.class).reads("orders").writes("invoices").expect("at-least-once")
                // These keep the example short. Leave them out to test under all faults.
                .options("--faults", "errors", "--duration", "1s")
                .assertPasses();
    }
}
