//! What tells a node that its writes are still on the disk: reads from the device, and directory watches.

use std::io::IoSlice;
use std::path::Path;

use crate::io::disk::{self, File, Open, Watcher};

async fn create(path: &Path) -> File {
    disk::create_dir_all(path.parent().unwrap()).await.unwrap();
    File::open(path, Open::Create).await.unwrap()
}

pub(crate) async fn stored_bytes(base: &Path) {
    let file = create(&base.join("file")).await;
    let content = Vec::from_iter((0..10_000_u32).map(|at| (at % 251) as u8));
    file.write_at(0, &[IoSlice::new(&content)]).await.unwrap();
    file.sync().await.unwrap();
    for (at, len) in [
        (0, 4096),
        (1, 5000),
        (9000, 1000),
        (9999, 9),
        (10_001, 1),
        (7, 0),
    ] {
        let expected = content.get(at..content.len().min(at + len));
        assert_eq!(
            file.read_stored(at as u64, len).await.unwrap(),
            expected.unwrap_or_default()
        );
    }
}

pub(crate) async fn watches(base: &Path) {
    for change in [
        "remove",
        "move",
        "replace",
        "move directory",
        "remove directory",
    ] {
        let (directory, other) = (base.join(change), base.join("other"));
        let path = directory.join("file");
        let (file, _) = (create(&path).await, create(&other).await);
        // Not every system or file system has watches.
        let Some((watch, mut watcher)) =
            Watcher::open().and_then(|mut it| Some((it.watch(&file)?, it)))
        else {
            return;
        };
        file.write_at(0, &[IoSlice::new(b"x")]).await.unwrap();
        assert_eq!(watcher.watch(&file), Some(watch));
        assert_eq!(watcher.changes(), Some(vec![]));
        let changed = match change {
            "remove" => disk::remove_file(&path).await,
            "move" => disk::rename(&path, &other).await,
            "replace" => disk::rename(&other, &path).await,
            "move directory" => disk::rename(&directory, &base.join("away")).await,
            _ => disk::remove_dir_all(&directory).await,
        };
        changed.unwrap();
        assert!(watcher.changes().unwrap().contains(&watch), "{change}");
        assert_eq!(watcher.changes(), Some(vec![]), "{change}");
        assert_eq!(watcher.watch(&file), None, "{change}");
    }
}
