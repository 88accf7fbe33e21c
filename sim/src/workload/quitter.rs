//! A client that vanishes in the middle of its requests. It is owed nothing: what is judged is that the others get on.

use std::time::Duration;

use highwater_io_sim::{clock, net};

use crate::library::draw;
use crate::world::World;

/// Begins one request after the other at any of these nodes, for as long as there are faults.
pub(crate) async fn run(world: World, addresses: Vec<String>) {
    while !world.is_eased() {
        let len = draw::pick(&[20, 10_000, 100_000]);
        let sent = draw::below(len.into()) as u32;
        stall(draw::pick(&addresses), len, sent, draw::ms(1..1_000)).await;
        clock::sleep(draw::ms(1..1_000)).await;
    }
}

/// Sends `sent` bytes of a request of `len`, says nothing for so long, and is gone.
pub(crate) async fn stall(address: String, len: u32, sent: u32, long: Duration) {
    let stalls = async {
        let (_reader, mut writer) = net::connect(&address).await?;
        let begun = [&len.to_be_bytes()[..], &vec![0; sent as usize]].concat();
        writer.write_all(&begun, false).await?;
        std::future::pending::<std::io::Result<()>>().await
    };
    let _ = madsim::time::timeout(long, stalls).await;
}
