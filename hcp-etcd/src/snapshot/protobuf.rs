//! Writes the two kinds of protobuf fields that etcd's files have.

/// A field's number, which must be below 16, and its value.
#[derive(Clone, Copy)]
pub(super) enum Field<'a> {
    Number(u8, u64),
    Bytes(u8, &'a [u8]),
}

impl Field<'_> {
    pub(super) fn append_to(self, message: &mut Vec<u8>) {
        match self {
            Self::Number(field, number) => {
                message.push(field << 3);
                put_varint(message, number);
            }
            Self::Bytes(field, bytes) => {
                message.push(field << 3 | 2);
                put_varint(message, bytes.len() as u64);
                message.extend_from_slice(bytes);
            }
        }
    }
}

pub(super) fn message<'a>(fields: impl IntoIterator<Item = Field<'a>>) -> Vec<u8> {
    let mut message = Vec::new();
    for field in fields {
        field.append_to(&mut message);
    }
    message
}

fn put_varint(message: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        message.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    message.push(number.to_le_bytes()[0]);
}
