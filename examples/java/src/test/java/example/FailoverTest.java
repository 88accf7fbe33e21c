package example;

import static org.junit.jupiter.api.Assertions.assertNotEquals;

import highwater.junit.HighwaterSandbox;
import highwater.junit.Sandbox;
import org.junit.jupiter.api.Test;

@HighwaterSandbox(topics = "orders:3")
class FailoverTest {
    @Test
    void anotherNodeTakesOver(Sandbox sandbox) {
        // Connect your clients to sandbox.bootstrapServers().
        int leader = sandbox.leader("orders", 0);
        sandbox.kill(leader);
        sandbox.waitUntilStable();
        assertNotEquals(leader, sandbox.leader("orders", 0));
    }
}
