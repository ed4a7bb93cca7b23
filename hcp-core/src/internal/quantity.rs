//! Quantities of Kubernetes, as the API server writes them: a whole number, and perhaps a suffix.

/// Returns the value of a quantity such as `8Gi`, rounded down.
pub fn bytes(quantity: &str) -> Option<u64> {
    (thousandths(quantity)? / 1000).try_into().ok()
}

/// Returns 300 for `300m`, and 2,000 for `2`.
pub(crate) fn thousandths(quantity: &str) -> Option<u128> {
    let (number, suffix) =
        quantity.split_at(quantity.bytes().take_while(u8::is_ascii_digit).count());
    let number: u128 = number.parse().ok()?;
    let (base, prefix) =
        suffix.strip_suffix('i').map_or((1000_u128, suffix), |prefix| (1024, prefix));
    let unit = match prefix {
        "" => 1,
        "m" => return Some(number),
        "k" | "K" => base,
        "M" => base.pow(2),
        "G" => base.pow(3),
        "T" => base.pow(4),
        "P" => base.pow(5),
        _ => 10_u128.checked_pow(prefix.strip_prefix(['e', 'E'])?.parse().ok()?)?,
    };
    number.checked_mul(unit)?.checked_mul(1000)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_capacity_of_a_claim_is_read_in_all_its_forms() {
        for (text, bytes) in [
            ("8Gi", Some(8 << 30)),
            ("7680Mi", Some(7680 << 20)),
            ("10G", Some(10_000_000_000)),
            ("8589934592", Some(8 << 30)),
            ("1181116006400m", Some(1_181_116_006)),
            ("8e9", Some(8_000_000_000)),
            ("8GB", None),
            ("99999999999Gi", None),
            ("", None),
        ] {
            assert_eq!(super::bytes(text), bytes, "{text}");
        }
    }
}
