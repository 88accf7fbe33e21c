package highwater.junit;

import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;
import org.junit.platform.commons.support.AnnotationSupport;

/** Implements {@link HighwaterSandbox}. */
final class SandboxExtension implements BeforeAllCallback, TestInstancePreConstructCallback, AfterEachCallback, ParameterResolver {
    // It outlives JUnit's root context, because Spring closes its cached clients only when the JVM shuts down.
    private static Sandbox shared;

    private static synchronized Sandbox sandbox(ExtensionContext context) {
        if (shared == null) {
            String options = context.getConfigurationParameter("highwater.sandbox.options").orElse("").strip();
            shared = options.isEmpty() ? Sandbox.start() : Sandbox.start(options.split("\\s+"));
            System.setProperty("spring.kafka.bootstrap-servers", shared.bootstrapServers());
            System.setProperty("spring.kafka.properties.schema.registry.url", shared.registryUrl());
        }
        return shared;
    }

    @Override
    public void beforeAll(ExtensionContext context) {
        Sandbox sandbox = sandbox(context);
        AnnotationSupport.findAnnotation(context.getTestClass(), HighwaterSandbox.class).ifPresent(annotation -> {
            for (String topic : annotation.topics()) {
                String[] parts = topic.split(":", 2);
                if (!sandbox.status().contains("\"" + parts[0] + "\":[{\"isr\"")) {
                    sandbox.createTopic(parts[0], parts.length == 1 ? 1 : Integer.parseInt(parts[1]));
                }
            }
        });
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
