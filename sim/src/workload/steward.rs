//! An administrator who sets configs, adds partitions and has leaders elected while faults strike. What was said to be done is so at the end.

use highwater_core::wire::Str;
use highwater_io_sim::clock;

use super::Signal;
use crate::client::Client;
use crate::library::draw;
use crate::plan::{Feature, Plan};
use crate::world::TOPIC;
use crate::{events, rest};

/// What is set, of the topic that everybody writes to, and the least that it is set to: nothing comes of it.
const CONFIG: Str = Str::from_static("retention.bytes");
const PLENTY: u64 = 1 << 40;

/// The topic that grows, and the partitions that it has at most.
const GROWN: Str = Str::from_static("grown");
const PARTITIONS: i32 = 5;

/// What was asked for, and what was said to be done.
#[derive(Debug, Default)]
struct Orders {
    /// The value that was set last.
    set: Option<Str>,
    /// Values of which that is not known: they may take effect at any time.
    in_doubt: Vec<Str>,
    /// Partitions that were asked for.
    asked: i32,
    /// Partitions that were granted.
    granted: i32,
}

impl Orders {
    fn are_kept(&self, value: &Str, partitions: i32) -> Result<(), String> {
        let is_set = self.set.as_ref().is_none_or(|set| set == value);
        let has_grown = (self.granted..=self.asked).contains(&partitions);
        if (is_set || self.in_doubt.contains(value)) && has_grown {
            return Ok(());
        }
        Err(format!(
            "{CONFIG} is {value}, and {GROWN} has {partitions} partitions, after {self:?}"
        ))
    }
}

/// Gives orders for as long as there are faults, and looks what has become of them once all is over.
pub(crate) async fn run(mut client: Client, plan: Plan, drain: &Signal) {
    let (world, topic) = (client.world.clone(), Str::from_static(TOPIC));
    let mut orders = Orders::default();
    for number in (PLENTY..).take_while(|_| !world.is_eased()) {
        match draw::below(4) {
            0 => {
                let value = Str::from(number.to_string());
                match client.configure(topic.clone(), CONFIG, value.clone()).await {
                    Ok(true) => {
                        events::effect(Feature::Admin);
                        orders.set = Some(value);
                    }
                    _ => orders.in_doubt.push(value),
                }
            }
            1 if orders.asked < PARTITIONS => {
                orders.asked += 1;
                let _ = client.create(&GROWN, 1, plan.replication_factor).await;
                if let Ok(true) = client.grow(GROWN, orders.asked).await {
                    orders.granted = orders.asked;
                }
            }
            _ => {
                let code = client.elect_preferred().await;
                world.note(format_args!("preferred leaders are asked for: {code:?}"));
            }
        }
        clock::sleep(draw::ms(1..1_000)).await;
    }
    drain.told().await;
    // A node that has just started may not know the latest yet.
    let ends = clock::mono() + rest::SOON;
    while let Err(what) = look(&mut client, &orders).await {
        if clock::mono() > ends {
            return world.violate("orders-are-kept", what);
        }
        world.got_on();
        clock::sleep(draw::ms(100..500)).await;
    }
}

async fn look(client: &mut Client, orders: &Orders) -> Result<(), String> {
    let grown = client.describe(&GROWN).await.map_err(|e| e.to_string())?;
    let partitions = grown.map_or(0, |topic| topic.leaders.len() as i32);
    let value = client.configured(Str::from_static(TOPIC), CONFIG).await;
    orders.are_kept(&value.ok_or("no broker returns the config")?, partitions)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_that_are_forgotten_or_made_up_are_seen() {
        let orders = Orders {
            set: Some("2".into()),
            in_doubt: vec!["1".into()],
            asked: 3,
            granted: 2,
        };
        let kept =
            |value: &'static str, partitions| orders.are_kept(&value.into(), partitions).is_ok();
        assert!(kept("2", 2) && kept("1", 3));
        assert!(!kept("0", 2) && !kept("2", 1) && !kept("2", 4));
    }
}
