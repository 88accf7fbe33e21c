package highwater.junit;

import java.lang.reflect.Modifier;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.platform.commons.support.AnnotationSupport;

/** What a test class asks for. A nested class adds its topics to the sandbox of its outer class, the owner, unless it is fresh itself. */
record Declaration(Class<?> owner, boolean isFresh, Map<String, Optional<Integer>> topics) {
    static Optional<Declaration> of(Class<?> test) {
        boolean isNested = test.isMemberClass() && !Modifier.isStatic(test.getModifiers());
        Optional<Declaration> outer = isNested ? of(test.getEnclosingClass()) : Optional.empty();
        return AnnotationSupport.findAnnotation(test, HighwaterSandbox.class).map(annotation -> {
            var topics = new LinkedHashMap<String, Optional<Integer>>();
            for (String topic : annotation.topics()) {
                String[] parts = topic.split(":", 2);
                topics.put(parts[0], parts.length == 1 ? Optional.empty() : Optional.of(Integer.parseInt(parts[1])));
            }
            return new Declaration(annotation.fresh() || outer.isEmpty() ? test : outer.get().owner(), annotation.fresh(), topics);
        }).or(() -> outer);
    }
}
