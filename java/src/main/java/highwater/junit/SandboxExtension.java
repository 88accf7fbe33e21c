package highwater.junit;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store.CloseableResource;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;

/** Implements {@link HighwaterSandbox}. */
final class SandboxExtension implements BeforeAllCallback, TestInstancePreConstructCallback, AfterEachCallback, ParameterResolver {
    /** One class's use of a sandbox. JUnit closes it after all other extensions have finished with the class. */
    private static final class Lease implements CloseableResource, AutoCloseable {
        private final Map<String, String> earlierProperties = new HashMap<>();
        private final boolean isOwn;
        private final Sandbox sandbox;

        Lease(Declaration declaration, ExtensionContext context) {
            String line = context.getConfigurationParameter("highwater.sandbox.options").orElse("").strip();
            String[] options = line.isEmpty() ? new String[0] : line.split("\\s+");
            isOwn = !SharedSandbox.suits(declaration);
            sandbox = isOwn ? Sandbox.start(options) : SharedSandbox.get(options);
            Map.of("spring.kafka.bootstrap-servers", sandbox.bootstrapServers(),
                    "spring.embedded.kafka.brokers", sandbox.bootstrapServers(),
                    "spring.kafka.properties.schema.registry.url", sandbox.registryUrl())
                    .forEach((name, value) -> earlierProperties.put(name, System.setProperty(name, value)));
        }

        @Override
        public void close() {
            earlierProperties.forEach((name, value) -> System.getProperties().compute(name, (key, current) -> value));
            if (isOwn) {
                sandbox.close();
            }
        }
    }

    private static Sandbox sandbox(ExtensionContext context) {
        Declaration declaration = Declaration.of(context.getRequiredTestClass()).orElse(null);
        if (declaration == null) {
            return sandbox(context.getParent().orElseThrow());
        }
        var store = context.getStore(Namespace.create(SandboxExtension.class));
        return store.getOrComputeIfAbsent(declaration.owner(), key -> new Lease(declaration, context), Lease.class).sandbox;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        Sandbox sandbox = sandbox(context);
        Declaration.of(context.getRequiredTestClass()).ifPresent(declaration -> declaration.topics().forEach((topic, count) -> {
            if (sandbox.partitions(topic) == 0) {
                sandbox.createTopic(topic, count.orElse(1));
            }
        }));
    }

    /** With {@code Lifecycle.PER_CLASS}, Spring starts its context before {@link #beforeAll}. */
    @Override
    public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext context) {
        beforeAll(context);
    }

    @Override
    public void afterEach(ExtensionContext context) {
        sandbox(context).repair();
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Sandbox.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return sandbox(context);
    }
}
