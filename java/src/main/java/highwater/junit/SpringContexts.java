package highwater.junit;

import java.util.List;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.annotation.DirtiesContext.HierarchyMode;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;

/** Keeps Spring from giving a class a cached context whose clients use another cluster. Only Spring loads this class. */
final class SpringContexts implements ContextCustomizerFactory, TestExecutionListener {
    /** It only adds the sandbox's owner to the key of Spring's cache. */
    private record Key(Class<?> owner) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {}
    }

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
        return Declaration.of(test).map(wanted -> new Key(SharedSandbox.suits(wanted) ? SharedSandbox.class : wanted.owner())).orElse(null);
    }

    /** Closes the context before its own sandbox stops. */
    @Override
    public void afterTestClass(TestContext context) {
        Declaration.of(context.getTestClass())
                .filter(wanted -> wanted.owner() == context.getTestClass() && !SharedSandbox.suits(wanted))
                .ifPresent(wanted -> context.markApplicationContextDirty(HierarchyMode.EXHAUSTIVE));
    }
}
