package highwater.junit;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Gives a test class a {@link Sandbox}, as a parameter and in Spring's properties. By default the classes in a JVM share one. */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(SandboxExtension.class)
// A fault would also strike the tests that run in parallel.
@ResourceLock("highwater.sandbox")
public @interface HighwaterSandbox {
    /**
     * The topics to create unless they exist, as {@code NAME} or {@code NAME:PARTITIONS}. If one exists with another partition count,
     * the class gets a {@link #fresh} sandbox.
     */
    String[] topics() default {};

    /** Whether the class gets a sandbox of its own, without earlier topics, groups or schemas. It stops after the class. */
    boolean fresh() default false;
}
