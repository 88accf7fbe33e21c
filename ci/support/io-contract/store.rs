//! The object store.

use std::io::ErrorKind;

use crate::io::store::{Location, Store};

pub(crate) async fn objects(url: &str) {
    let store = Store::open(&Location {
        url: url.into(),
        ..Location::default()
    })
    .unwrap();
    let keys = async |directory| {
        Vec::from_iter(
            store
                .list(directory)
                .await
                .unwrap()
                .into_iter()
                .map(|entry| entry.key),
        )
    };
    // More than one part of a multipart upload.
    let content = (0..=250u8).collect::<Vec<u8>>().repeat(40_000);
    for (key, len) in [("a/b/large", content.len()), ("a/small", 10)] {
        let mut upload = store.upload(key);
        upload.write(&content[..len]).await.unwrap();
        assert_eq!(
            store.download(key, 0..1).await.unwrap_err().kind(),
            ErrorKind::NotFound
        );
        upload.finish().await.unwrap();
    }
    let mut aborted = store.upload("a/aborted");
    aborted.write(&content).await.unwrap();
    aborted.abort().await;
    assert_eq!(keys("a/").await, ["a/b/", "a/small"]);
    assert_eq!(
        store.list("a/b/").await.unwrap()[0].len,
        content.len() as u64
    );

    let mut download = store
        .download("a/b/large", 8_000_000..u64::MAX)
        .await
        .unwrap();
    assert_eq!(download.left(), 2_040_000);
    assert!(download.read(2_000_000).await.unwrap() == content[8_000_000..10_000_000]);
    assert_eq!(
        download.read(40_001).await.unwrap_err().kind(),
        ErrorKind::UnexpectedEof
    );
    assert_eq!(store.download("a/small", 4..100).await.unwrap().left(), 6);
    assert_eq!(
        store.download("a/small", 10..100).await.unwrap_err().kind(),
        ErrorKind::UnexpectedEof
    );

    store
        .delete(&["a/b/".into(), "a/none".into(), "none/".into()])
        .await
        .unwrap();
    assert_eq!(keys("a/").await, ["a/small"]);
    store.delete(&["a/small".into()]).await.unwrap();
    assert!(keys("a/").await.is_empty() && keys("none/").await.is_empty());
}
