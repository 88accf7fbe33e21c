//! Converts decimals between text and a scaled, big-endian two's complement integer.

use bigdecimal::BigDecimal;
use bigdecimal::num_bigint::BigInt;

/// Limits the length and the scale, because a conversion takes quadratic time.
const MAX_DIGITS: usize = 1000;

fn check(len: usize, scale: i64) -> Result<(), String> {
    if len > MAX_DIGITS || scale.unsigned_abs() > MAX_DIGITS as u64 {
        return Err(format!("a decimal has more than {MAX_DIGITS} digits"));
    }
    Ok(())
}

pub(super) fn format(unscaled: &[u8], scale: i64) -> Result<String, String> {
    check(unscaled.len(), scale)?;
    Ok(BigDecimal::new(BigInt::from_signed_bytes_be(unscaled), scale).to_plain_string())
}

pub(super) fn parse(text: &str) -> Result<BigDecimal, String> {
    check(text.len(), 0)?;
    let number: BigDecimal = text
        .parse()
        .map_err(|_| "expected a decimal such as \"12.50\"")?;
    check(0, number.fractional_digit_count())?;
    Ok(number)
}

pub(super) fn unscaled(number: &BigDecimal) -> Vec<u8> {
    number.as_bigint_and_scale().0.to_signed_bytes_be()
}

/// Returns the unscaled integer at this scale. It never rounds.
pub(super) fn fit(text: &str, precision: usize, scale: i64) -> Result<Vec<u8>, String> {
    check(0, scale)?;
    let number = parse(text)?;
    let scaled = number.with_scale(scale);
    if scaled != number || scaled.digits() > precision as u64 {
        return Err(format!(
            "{text} does not fit precision {precision} and scale {scale}"
        ));
    }
    Ok(unscaled(&scaled))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decimal_is_exact_or_rejected() {
        assert_eq!(fit("1.280", 3, 2).unwrap(), [0, 128]);
        assert_eq!(format(&[0xfb], 2).unwrap(), "-0.05");
        assert_eq!(format(&[], 2).unwrap(), "0.00");
        for text in ["1.281", "10", "1,2", "", "1e999999999"] {
            assert!(fit(text, 3, 2).is_err(), "{text}");
        }
        assert!(format(&[1], i64::MIN).is_err());
    }
}
