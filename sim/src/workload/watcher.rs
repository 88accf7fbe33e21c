//! A client that keeps asking where the partitions end, and where they have reached a time.

use highwater_io_sim::clock;

use super::Signal;
use crate::client::Client;
use crate::library::draw;

/// Asks until told to finish. That ends do not go back is judged from what it was told.
pub(crate) async fn run(mut client: Client, finish: Signal) {
    let pause_ms = draw::pick(&[30, 100, 500]);
    while !finish.is_told() {
        let partition = client.topic.draw_partition();
        let time = draw::percent(20)
            .then(|| client.topic.contents().draw_timestamp())
            .flatten();
        let told = match time {
            None if draw::percent(10) => client.start(partition).await,
            None => client.end(partition).await,
            Some(time) => {
                client
                    .find(partition, time + draw::below(3) as i64 - 1)
                    .await
            }
        };
        client.world.note(format_args!(
            "{} asks {partition} for {time:?}: {told:?}",
            client.name
        ));
        clock::sleep(draw::ms(1..pause_ms + 1)).await;
    }
}
