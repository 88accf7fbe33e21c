//! A mirror whose source has lost records, or was created again. The copier must stop before it appends.
//!
//! A real unclean election would fail the seed's other checks. So the workload builds the mirror that a copier would have left
//! before one: the source's first leader epoch, and one more record of that epoch.

use highwater_client::mirror::{
    self, Append, Edge, Error, Mirror, Offsets, Place, Position, State, headers,
};
use highwater_client::{Compression, Config, Record};
use highwater_core::mirror::SOURCE;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_io_sim::clock;

use super::{BACKOFF, options, persist};
use crate::library::draw;
use crate::workload::Signal;
use crate::workload::application::create_topic;
use crate::world::World;

const TOPIC: &str = "mirror-fork";

pub(super) async fn run(world: World, config: Config, finish: Signal) {
    create_topic(&config, TOPIC, 1, -1, &[]).await;
    let options = options(&config, &[TOPIC]);
    let mut mirror = Mirror::new(&options).expect("the nodes' addresses are valid");
    let (place, source) = (Place(TOPIC.into(), 0), &mut mirror.source);
    let mut producer = persist!(source.client.producer().await?);
    let (mut position, mut first_epoch, mut common, mut end) =
        (Position::default(), None, Vec::new(), 0);
    // Until a later epoch has two records, of which a copier without the check would append the second.
    while first_epoch.is_none() || position.end < end + 2 && !finish.is_told() {
        let records = [Record {
            timestamp: clock::wall_ms() - 3_600_000,
            ..Record::default()
        }];
        let written = persist!(
            source
                .client
                .produce(&mut producer, (TOPIC, 0), &records, Compression::None)
                .await?
        );
        while Some(position.end) <= written {
            let chunk = persist!({
                source.refresh().await?;
                let mut read = source
                    .read(vec![(place.clone(), position.clone())], &Offsets::new())
                    .await;
                read.remove(&place).expect("each row has a result")?
            });
            for (header, bytes) in headers(&chunk.batches).filter(|(header, _)| {
                header.leader_epoch == *first_epoch.get_or_insert(header.leader_epoch)
            }) {
                common.extend_from_slice(bytes);
                end = header.end_offset();
            }
            position = chunk.next;
            clock::sleep(draw::ms(200..2_000)).await;
        }
    }
    let mut identity = persist!({
        source.refresh().await?;
        source
            .identity(TOPIC)
            .ok_or_else(|| Error::retriable("the metadata is stale".to_owned()))?
    });
    if draw::percent(25) {
        (identity, common, end) = (identity + "-deleted", Vec::new(), 0);
    } else {
        common.extend_from_slice(
            &batch(&[NewRecord::default()], Producer::NONE).placed(end, first_epoch.unwrap_or(0)),
        );
        end += 1;
    }
    let destination = &mut mirror.destination;
    persist!({
        destination.refresh().await?;
        destination
            .create(
                &[(
                    TOPIC.into(),
                    1,
                    [(SOURCE.to_owned(), identity.clone())].into(),
                )],
                -1,
            )
            .await?;
        let expected_end = destination
            .offsets(std::slice::from_ref(&place), Edge::HighWatermark)
            .await?[&place];
        let rest = headers(&common).filter(|(header, _)| header.base_offset >= expected_end);
        let append = Append {
            expected_end,
            start: 0,
            batches: rest.flat_map(|(_, bytes)| bytes).copied().collect(),
        };
        destination
            .append(vec![(place.clone(), append)])
            .await
            .remove(&place)
            .expect("each row has a result")?
    });
    let watching = async {
        let mut stops = 0;
        while stops < 5 {
            clock::sleep(BACKOFF).await;
            let (survey, ends) = persist!((
                mirror.survey().await?,
                mirror
                    .destination
                    .offsets(std::slice::from_ref(&place), Edge::LogEnd)
                    .await?
            ));
            stops += u32::from(
                survey
                    .0
                    .values()
                    .any(|pair| matches!(pair.state, State::Stopped(_))),
            );
            if ends[&place] > end {
                return world.violate("mirror-diverged", format!("the copier has appended to {place} after offset {end}, although the source differs"));
            }
        }
    };
    let copying = async {
        loop {
            _ = Box::pin(mirror::run(&options, &|_| {})).await;
            clock::sleep(BACKOFF).await;
        }
    };
    tokio::select! {
        biased;
        () = watching => {}
        () = copying => {}
    }
}
