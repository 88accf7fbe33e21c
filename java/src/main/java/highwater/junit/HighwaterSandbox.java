package highwater.junit;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Gives a test class the {@link Sandbox} that all classes in this JVM share, as a parameter and in Spring's properties. */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(SandboxExtension.class)
// A fault would also strike the tests that run in parallel.
@ResourceLock("highwater.sandbox")
public @interface HighwaterSandbox {
    /** The topics to create unless they exist, as {@code NAME} or {@code NAME:PARTITIONS}. */
    String[] topics() default {};
}
