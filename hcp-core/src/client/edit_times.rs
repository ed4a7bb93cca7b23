//! Drops the times in `managedFields` that `jiff` cannot parse. Go accepts a wider range.

use ::kube::client::Body;
use bytes::{Bytes, BytesMut};
use futures_util::stream::try_unfold;
use futures_util::{Stream, TryStreamExt as _};
use http_body::Frame;
use http_body_util::{BodyExt as _, StreamBody};
use jiff::Timestamp;
use serde_json::Value;
use tower::BoxError;

/// Mends an object, a list or the event of a watch. Nearly all answers stay as they are, and are not parsed.
pub(super) fn of_answer(json: Bytes) -> Bytes {
    let may_have_one = std::str::from_utf8(&json).is_ok_and(|text| {
        let times = text.split(r#""time":""#).skip(1).filter_map(|rest| rest.split('"').next());
        times.into_iter().any(is_unreadable)
    });
    let parsed = may_have_one.then(|| serde_json::from_slice::<Value>(&json).ok());
    let Some(mut answer) = parsed.flatten() else { return json };
    mend(&mut answer);
    answer.get_mut("object").into_iter().for_each(mend);
    answer.get_mut("items").and_then(Value::as_array_mut).into_iter().flatten().for_each(mend);
    format!("{answer}\n").into()
}

/// Mends each line of a watch.
pub(super) fn of_watch(
    body: Body,
) -> StreamBody<impl Stream<Item = Result<Frame<Bytes>, BoxError>>> {
    let start = (body.into_data_stream(), BytesMut::new());
    StreamBody::new(try_unfold(start, |(mut pieces, mut pending)| async move {
        let mut searched = 0;
        let length = loop {
            if let Some(at) = pending[searched..].iter().position(|byte| *byte == b'\n') {
                break searched + at + 1;
            }
            searched = pending.len();
            match pieces.try_next().await? {
                Some(piece) => pending.extend_from_slice(&piece),
                None if pending.is_empty() => return Ok(None),
                None => break pending.len(),
            }
        };
        let line = of_answer(pending.split_to(length).freeze());
        // An idle watch must not keep the room for its largest object.
        let pending = if pending.is_empty() { BytesMut::new() } else { pending };
        Ok(Some((Frame::data(line), (pieces, pending))))
    }))
}

fn mend(object: &mut Value) {
    let Some(metadata) = object.get_mut("metadata") else { return };
    let name = format!("{}/{}", metadata["namespace"], metadata["name"]).replace('"', "");
    let edits = metadata.get_mut("managedFields").and_then(Value::as_array_mut);
    for edit in edits.into_iter().flatten().filter_map(Value::as_object_mut) {
        if edit.get("time").and_then(Value::as_str).is_some_and(is_unreadable) {
            tracing::warn!(
                object = name,
                "a time in managedFields is out of range, and is ignored"
            );
            edit.remove("time");
        }
    }
}

fn is_unreadable(time: &str) -> bool {
    time.parse::<Timestamp>().is_err()
}

#[cfg(test)]
mod tests {
    use ::kube::api::{Api, ListParams, WatchEvent, WatchParams};
    use ::kube::{Client, ResourceExt as _};
    use futures_util::stream;
    use http::{Request, Response};
    use k8s_openapi::api::core::v1::ConfigMap;
    use serde_json::json;
    use tower::service_fn;

    use super::*;
    use crate::with_readable_times;

    const ODD: &str = "9999-12-31T00:00:00Z";

    /// Returns a server that sends each answer in pieces of seven bytes.
    fn server() -> Client {
        let edits = json!([{ "manager": "a", "time": ODD }, { "time": "2026-01-01T00:00:00Z" }]);
        let odd = json!({ "metadata": { "name": "odd", "managedFields": edits }, "data": { "time": ODD } });
        let service = service_fn(move |request: Request<Body>| {
            let text = match request.uri().to_string() {
                url if url.contains("watch") => {
                    format!("{}\n", json!({ "type": "ADDED", "object": odd })).repeat(2)
                }
                url if url.contains("odd") => odd.to_string(),
                _ => json!({ "metadata": {}, "items": [odd] }).to_string(),
            };
            let piece = |bytes| Ok::<_, BoxError>(Frame::data(Bytes::copy_from_slice(bytes)));
            let pieces: Vec<_> = text.as_bytes().chunks(7).map(piece).collect();
            async { Ok::<_, BoxError>(Response::new(StreamBody::new(stream::iter(pieces)))) }
        });
        Client::new(service, "default")
    }

    #[tokio::test]
    async fn an_odd_time_spoils_no_answer_and_data_stay_as_they_are() {
        Api::<ConfigMap>::default_namespaced(server())
            .list(&ListParams::default())
            .await
            .unwrap_err();

        let maps = Api::<ConfigMap>::default_namespaced(with_readable_times(&server()));
        let mut found = maps.list(&ListParams::default()).await.unwrap().items;
        found.push(maps.get("odd").await.unwrap());
        let events = maps.watch(&WatchParams::default(), "0").await.unwrap();
        for event in events.try_collect::<Vec<_>>().await.unwrap() {
            let WatchEvent::Added(map) = event else { unreachable!() };
            found.push(map);
        }
        assert_eq!(found.len(), 4);
        for map in found {
            let has_time: Vec<_> =
                map.managed_fields().iter().map(|it| it.time.is_some()).collect();
            assert_eq!((has_time, &*map.data.unwrap()["time"]), (vec![false, true], ODD));
        }
    }
}
