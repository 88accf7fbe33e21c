//! The disk, the metadata log and the other brokers of a node that is alone: they do at once what they are told, unless a test holds them up.

use super::*;

/// What recovery finds of a log that has these bytes.
pub(crate) fn recovered(bytes: &Bytes) -> Recovered {
    recovered_from(0, bytes)
}

/// The same, of a log whose only segment begins at this offset.
pub(crate) fn recovered_from(base: Offset, bytes: &Bytes) -> Recovered {
    let file = SegmentFile::new(SegmentId::new(base), bytes.len() as u64);
    let mut recovery = Recovery::new(vec![file], None);
    recovery.feed(bytes);
    let Step::Done(recovered) = recovery.step() else {
        panic!("that was all of it");
    };
    recovered
}

/// A segment with one record, and what is read back of it.
pub(crate) fn read_back() -> (SegmentFile, Recovered) {
    let stored = one_batch(by(0));
    let file = SegmentFile::new(SegmentId::new(0), stored.len().into());
    (file, recovered(&stored.placed(0, 0)))
}

impl Alone {
    /// The batches that the first partition of a topic has from an offset on.
    pub(crate) fn batches(&self, topic: &str, from: Offset) -> Vec<Bytes> {
        let mut partitions = self.node.partitions();
        let one = partitions.find(|one| &*one.topic == topic && one.number == 0);
        let stored = one.and_then(|one| self.stored.get(&one.id));
        let appends = stored.into_iter().flatten();
        let wanted = appends.filter(|append| append.base_offset >= from);
        wanted
            .map(|append| append.batch.placed(append.base_offset, append.leader_epoch))
            .collect()
    }

    /// What a log has that is opened again.
    fn recovered(&self, log: LogId) -> Recovered {
        let appends = self.stored.get(&log).into_iter().flatten();
        let batches =
            appends.map(|append| append.batch.placed(append.base_offset, append.leader_epoch));
        recovered(&batches.collect::<Vec<_>>().concat().into())
    }

    /// A coordinator reads what it wrote before. What else is read is answered if the test says so.
    fn read_back(&self, plan: &ReadPlan) -> Option<Bytes> {
        let partition = self.node.partitions().find(|one| one.id == plan.log)?;
        let is_internal = partition.topic.starts_with("__");
        if !is_internal && !self.searches {
            return None;
        }
        let mut bytes = Vec::new();
        let written = partition.log()?.written();
        let appends = self.stored.get(&plan.log)?.iter();
        let appends = appends.filter(|append| append.end() <= written);
        let is_asked =
            |append: &&Append| append.end() > plan.from && append.base_offset < plan.limit;
        for append in appends.filter(is_asked) {
            if !bytes.is_empty() && bytes.len() as u32 >= plan.max_bytes {
                break;
            }
            let placed = append.batch.placed(append.base_offset, append.leader_epoch);
            bytes.extend_from_slice(&placed);
        }
        Some(bytes.into())
    }

    pub(super) fn carry_out(&mut self, output: Effect, inputs: &mut Vec<Event>) {
        self.watch.on_effect(&output);
        if let Some(diary) = &mut self.diary {
            diary.push(output.clone());
        }
        if let Effect::Segment(_, SegmentOp::Open { topic_id, .. }) = &output {
            self.opened.push(*topic_id);
        }
        match output {
            Effect::Reply(id, reply) => {
                // Whatever is answered, the request's version must be able to say it.
                let (w, version) = (&mut Writer::new(), self.versions[&id]);
                let encoded = match &reply {
                    Reply::Body(response) => response.encode(w, version),
                    Reply::Fetch(fetch) => fetch.response.encode(w, version),
                    Reply::ShareFetch(fetch) => fetch.response.encode(w, version),
                    Reply::Nothing => Ok(()),
                };
                assert_eq!(encoded, Ok(()), "{reply:?}");
                self.replies.push((id, reply));
            }
            Effect::Propose(id, _) if self.refuse > 0 => {
                self.refuse -= 1;
                inputs.push(Event::Meta(MetaEvent::Proposed(id, Outcome::Refused)));
            }
            Effect::Propose(id, command) => {
                let committed = self.committed(command.into());
                let accepted = Outcome::Accepted(MetaIndex(self.index));
                inputs.push(Event::Meta(MetaEvent::Proposed(id, accepted)));
                inputs.push(committed);
            }
            Effect::OpenAdded { log, .. }
            | Effect::Segment(log, SegmentOp::Open { .. } | SegmentOp::Refill { .. })
                if !self.unread =>
            {
                let Step::Done(recovered) = Recovery::new(Vec::new(), None).step() else {
                    panic!("an empty folder needs no reading");
                };
                inputs.push(Event::Log(log, LogEvent::Opened(Box::new(recovered))));
            }
            Effect::Append(append)
                if self.lack.is_some() && !(append.urgent && self.lack == Some(Lack::Room)) =>
            {
                let unwritten = self.lack.map(LogEvent::Unwritten);
                inputs.extend(unwritten.map(|event| Event::Log(append.log, event)));
            }
            Effect::Truncate {
                log,
                generation,
                to,
            } => {
                self.cuts.push((log, generation, to));
                let recovered = match to {
                    Cut::To(0) => Some(Recovered::beginning_at(0)),
                    // Nothing is to go.
                    Cut::To(Offset::MAX) => Some(self.recovered(log)),
                    Cut::To(_) => None,
                    Cut::Anew(start) => Some(Recovered::beginning_at(start)),
                };
                let opened = |recovered| Event::Log(log, LogEvent::Opened(Box::new(recovered)));
                inputs.extend(recovered.map(opened));
            }
            Effect::Append(append) => {
                let (upto, generation) = (append.end(), append.generation);
                self.stored
                    .entry(append.log)
                    .or_default()
                    .push(append.clone());
                let topic = self
                    .node
                    .partitions()
                    .find(|partition| partition.id == append.log);
                let topic = topic.map(|partition| partition.topic.clone());
                self.appended
                    .push((topic.unwrap_or_default(), append.batch.len()));
                let written = LogEvent::Written { upto, generation };
                let flushed = LogEvent::Flushed { upto, generation };
                for (event, is_late) in [(written, self.stuck), (flushed, self.slow || self.stuck)]
                {
                    if is_late {
                        self.undone.push((append.log, event));
                    } else {
                        inputs.push(Event::Log(append.log, event));
                    }
                }
            }
            Effect::Read(read, plan) => {
                let bytes = self.read_back(&plan).map(|bytes| Event::Read(read, bytes));
                let to = if self.reads_late {
                    &mut self.read
                } else {
                    inputs
                };
                to.extend(bytes);
            }
            Effect::Scan(read, scan) => {
                let bytes = self
                    .read_back(&scan.plan)
                    .expect("the test has set `searches`");
                inputs.push(Event::Scanned(
                    read,
                    scan.result_of(bytes, self.indexed(&scan.plan)),
                ));
            }
            Effect::Close(conn) => self.closed.push(conn),
            Effect::Yield => self.yields += 1,
            Effect::MeasureDisk => {}
            Effect::Notice(notice) if !notice.is_recurring() => self.noted.push(notice),
            Effect::Notice(notice) if !self.notices.contains(&notice) => self.notices.push(notice),
            Effect::Exit => self.has_exited = true,
            Effect::Demand { topic, demands, .. } => self.demands.push((topic, demands)),
            Effect::Configure(set) => self.configured = set,
            Effect::Call(peer, id, request) => {
                self.calls += 1;
                self.called.insert(request.key(), (peer, id));
                if let Body::Fetch(fetch) = &request.body {
                    let rows = fetch.topics.iter().flat_map(|topic| &topic.partitions);
                    self.fetched = rows.map(|row| row.partition).collect();
                }
            }
            Effect::Segment(log, SegmentOp::Compact(plan)) => self.compactions.push((log, plan)),
            Effect::Segment(
                log,
                SegmentOp::Index {
                    generation,
                    segment,
                    aborted,
                },
            ) => {
                let (content, pieces) = txn_index(segment, &aborted);
                self.indexes.insert((log, segment), content);
                let indexed = LogEvent::Indexed {
                    generation,
                    segment,
                    pieces: Some(pieces),
                };
                inputs.push(Event::Log(log, indexed));
            }
            Effect::Segment(_, SegmentOp::Checkpoint(bytes)) => self.checkpoint = Some(bytes),
            Effect::Segment(log, SegmentOp::Trim { checkpoint, gone }) => {
                inputs.push(Event::TrimEnded(
                    log,
                    highwater_core::recovery::log_start(checkpoint.clone()),
                ));
                self.checkpoint = Some(checkpoint);
                self.trimmed
                    .extend(gone.into_iter().map(|segment| (log, segment.base)));
            }
            _ => {}
        }
    }

    /// Aborted transactions that a plan is to find in indexes.
    pub(crate) fn indexed(&self, plan: &ReadPlan) -> Vec<Aborted> {
        let pieces = plan.unlisted.pieces.iter();
        let found = pieces.flat_map(|piece| {
            let index = &self.indexes[&(plan.log, piece.segment)];
            let bytes = index.slice(piece.position as usize..piece.end() as usize);
            piece.read(bytes).expect("it is whole")
        });
        found.collect()
    }

    /// The disk completes what it kept back.
    pub(crate) fn flush(&mut self) {
        for (log, done) in std::mem::take(&mut self.undone) {
            self.take(Event::Log(log, done));
        }
    }

    /// The disk gives what it has read and kept back.
    pub(crate) fn give_read(&mut self) {
        for read in std::mem::take(&mut self.read) {
            self.take(read);
        }
    }
}
