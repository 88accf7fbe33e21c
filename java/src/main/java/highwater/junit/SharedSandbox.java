package highwater.junit;

import java.util.HashMap;
import java.util.Map;

/** The sandbox that classes share. It outlives JUnit's root context, because Spring closes its cached clients only when the JVM ends. */
final class SharedSandbox {
    // Spring and the extension must get the same answer, whichever asks first.
    private static final Map<Class<?>, Boolean> SUITS = new HashMap<>();
    private static Sandbox sandbox;

    private SharedSandbox() {}

    static synchronized Sandbox get(String... options) {
        if (sandbox == null) {
            sandbox = Sandbox.start(options);
        }
        return sandbox;
    }

    /** Returns false if a class asks for a fresh cluster, or for another partition count than an existing topic has. */
    static synchronized boolean suits(Declaration wanted) {
        return SUITS.computeIfAbsent(wanted.owner(), key -> !wanted.isFresh() && wanted.topics().entrySet().stream().allMatch(topic -> {
            int existing = sandbox == null ? 0 : sandbox.partitions(topic.getKey());
            return existing == 0 || existing == topic.getValue().orElse(existing);
        }));
    }
}
