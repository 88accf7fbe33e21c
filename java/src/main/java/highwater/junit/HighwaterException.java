package highwater.junit;

/** The binary is missing, or could not do what was asked. */
public final class HighwaterException extends RuntimeException {
    private static final long serialVersionUID = 1;

    HighwaterException(String message) {
        super(message);
    }

    HighwaterException(String message, Exception cause) {
        super(message + ": " + cause, cause);
    }
}
