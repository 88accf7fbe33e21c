//! Heartbeats, positions and commits of chosen offsets.

use highwater_client_sim::{Committed, KafkaConsumer, KafkaProducer};
use highwater_sim::sleep;

use super::{SECOND, committed, config, feed, simulation, subscribe, take};

fn offsets(partition: i32, offset: i64) -> Committed {
    [("in".to_owned(), [(partition, offset)].into())].into()
}

#[test]
fn heartbeats_continue_between_polls_until_the_max_poll_interval() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut config = config(&cluster.bootstrap_servers());
        config.max_poll_interval = Some(20 * SECOND);
        let mut slow = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
        feed(&cluster, 0..1).await;
        take(&mut slow, 1).await;
        sleep(19 * SECOND).await;
        slow.commit().await.unwrap();
        feed(&cluster, 1..2).await;
        take(&mut slow, 1).await;
        sleep(21 * SECOND).await;
        // The slow consumer has left, so its successor need not wait for a session timeout.
        let records = subscribe(&cluster).poll(2 * SECOND).await.unwrap();
        assert_eq!(records[0].offset, 1);
        let error = slow.commit().await.unwrap_err();
        assert!(error.to_string().contains("max_poll_interval"), "{error}");
        // The successor was dropped, which has stopped its heartbeats.
        assert_eq!(take(&mut slow, 1).await[0].offset, 1);
    });
}

#[test]
fn a_seek_moves_the_position_and_the_offset_to_commit() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut config = config(&cluster.bootstrap_servers());
        config.max_poll_records = 4;
        let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
        assert!(consumer.seek("in", 0, 0).is_err() && consumer.position("in", 0).is_none());
        feed(&cluster, 0..10).await;
        take(&mut consumer, 4).await;
        assert_eq!(consumer.position("in", 0), Some(4));
        consumer.seek("in", 0, 2).unwrap();
        consumer.commit().await.unwrap();
        assert_eq!(committed(&cluster).await, Some(2));
        assert_eq!(take(&mut consumer, 4).await[0].offset, 2);
        assert!(consumer.seek("in", 0, -1).is_err());
        consumer.seek("in", 0, 99).unwrap();
        consumer.poll(5 * SECOND).await.unwrap_err();
        consumer.seek("in", 0, 9).unwrap();
        assert_eq!(take(&mut consumer, 1).await[0].offset, 9);
        assert_eq!(consumer.position("in", 0), Some(10));
    });
}

#[test]
fn a_paused_partition_keeps_its_records_and_does_not_block_the_others() {
    simulation(2).nodes(1).run(async |cluster| {
        let mut config = config(&cluster.bootstrap_servers());
        config.max_poll_records = 1;
        let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
        feed(&cluster, 0..10).await;
        let mut records = take(&mut consumer, 1).await;
        let paused = records[0].partition;
        consumer.pause("in", paused).unwrap();
        feed(&cluster, 10..20).await;
        while let Some(record) = consumer.poll(8 * SECOND).await.unwrap().pop() {
            assert_ne!(record.partition, paused);
            records.push(record);
        }
        let mut stored = cluster.records("in").await;
        let others = stored.iter().filter(|one| one.partition != paused).count();
        assert_eq!(records.len(), 1 + others);
        consumer.resume("in", paused).unwrap();
        records.extend(take(&mut consumer, 19 - others).await);
        for all in [&mut records, &mut stored] {
            all.sort_by_key(|record| record.partition);
        }
        assert_eq!(records, stored);
    });
}

#[test]
fn chosen_offsets_are_committed_directly_or_in_a_transaction_of_their_generation() {
    simulation(1).nodes(1).run(async |cluster| {
        let config = config(&cluster.bootstrap_servers());
        let mut producer = KafkaProducer::transactional(&config, "id").await.unwrap();
        let mut consumer = subscribe(&cluster);
        assert!(consumer.group_metadata().is_err());
        feed(&cluster, 0..5).await;
        take(&mut consumer, 5).await;
        consumer.commit_offsets(&offsets(0, 1)).await.unwrap();
        consumer.commit_offsets(&offsets(1, 1)).await.unwrap_err();
        assert_eq!(committed(&cluster).await, Some(1));

        let group = consumer.group_metadata().unwrap();
        producer.begin_transaction().await.unwrap();
        let chosen = offsets(0, 3);
        let sent = producer.send_chosen_offsets_to_transaction(&chosen, &group);
        sent.await.unwrap();
        producer.commit_transaction().await.unwrap();
        consumer.rewind();
        assert_eq!(take(&mut consumer, 2).await[0].offset, 3);

        producer.begin_transaction().await.unwrap();
        let stale = producer.send_chosen_offsets_to_transaction(&chosen, &group);
        stale.await.unwrap_err();
        producer.commit_transaction().await.unwrap_err();
    });
}
