//! The wire format of protobuf. Fields are borrowed with their bytes, so that kept and unknown fields can be copied as they are.
//!
//! Source: protobuf.dev, "Encoding".

/// The maximum length of a number in bytes.
pub(super) const LONGEST_VARINT: usize = 10;

/// The reason why bytes cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unreadable {
    /// At least this many more bytes are necessary.
    Short(usize),
    Invalid,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Field<'a> {
    pub(crate) number: u64,
    pub(crate) value: Value<'a>,
    /// The whole field, with its tag.
    pub(crate) raw: &'a [u8],
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Value<'a> {
    Varint(u64),
    Double(f64),
    Bytes(&'a [u8]),
    Fixed32,
}

/// Takes a number from the start of `bytes`.
#[inline]
pub(super) fn take_varint(bytes: &mut &[u8]) -> Result<u64, Unreadable> {
    if let [byte @ ..0x80, rest @ ..] = *bytes {
        *bytes = rest;
        return Ok(u64::from(*byte));
    }
    let mut number = 0;
    for index in 0..LONGEST_VARINT {
        let byte = *bytes.split_off_first().ok_or(Unreadable::Short(1))?;
        number |= u64::from(byte & 0x7f) << (7 * index);
        if byte < 0x80 && (index + 1 < LONGEST_VARINT || byte <= 1) {
            return Ok(number);
        }
    }
    Err(Unreadable::Invalid)
}

#[inline]
pub(super) fn take_length(bytes: &mut &[u8]) -> Result<usize, Unreadable> {
    take_varint(bytes).and_then(|length| usize::try_from(length).or(Err(Unreadable::Invalid)))
}

#[inline]
fn take<'a>(bytes: &mut &'a [u8], length: usize) -> Result<&'a [u8], Unreadable> {
    bytes.split_off(..length).ok_or_else(|| Unreadable::Short(length - bytes.len()))
}

/// Takes a length, and that many bytes.
#[inline]
pub(crate) fn take_delimited<'a>(bytes: &mut &'a [u8]) -> Result<&'a [u8], Unreadable> {
    let length = take_length(bytes)?;
    take(bytes, length)
}

/// Takes the first field of a message. Returns `None` at its end.
#[inline(always)]
#[expect(clippy::inline_always, reason = "the result then stays in registers")]
pub(crate) fn take_field<'a>(message: &mut &'a [u8]) -> Result<Option<Field<'a>>, Unreadable> {
    let whole = *message;
    if whole.is_empty() {
        return Ok(None);
    }
    let tag = take_varint(message)?;
    let value = match tag & 7 {
        _ if !(8..1 << 32).contains(&tag) => return Err(Unreadable::Invalid),
        0 => Value::Varint(take_varint(message)?),
        1 => Value::Double(f64::from_le_bytes(
            take(message, 8)?.try_into().or(Err(Unreadable::Invalid))?,
        )),
        2 => Value::Bytes(take_delimited(message)?),
        5 => take(message, 4).map(|_| Value::Fixed32)?,
        _ => return Err(Unreadable::Invalid),
    };
    Ok(Some(Field { number: tag >> 3, value, raw: &whole[..whole.len() - message.len()] }))
}

pub(crate) fn put_varint(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

pub(crate) fn put_number(field: u64, number: u64, out: &mut Vec<u8>) {
    put_varint(field << 3, out);
    put_varint(number, out);
}

pub(crate) fn put_double(field: u64, number: f64, out: &mut Vec<u8>) {
    put_varint((field << 3) | 1, out);
    out.extend_from_slice(&number.to_le_bytes());
}

pub(crate) fn put_bytes(field: u64, bytes: &[u8], out: &mut Vec<u8>) {
    put_varint((field << 3) | 2, out);
    put_delimited(bytes, out);
}

pub(crate) fn put_delimited(bytes: &[u8], out: &mut Vec<u8>) {
    put_varint(bytes.len() as u64, out);
    out.extend_from_slice(bytes);
}

/// Writes a field whose content `write` appends.
pub(crate) fn put_message(field: u64, out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    put_varint((field << 3) | 2, out);
    let start = out.len();
    write(out);
    let end = out.len();
    put_varint((end - start) as u64, out);
    let width = out.len() - end;
    out[start..].rotate_right(width);
}
