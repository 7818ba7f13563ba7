//! Sends requests between simulated nodes, and returns their answers.

use store::peer::CallError;
use store::replication::request::Call;

use crate::agenda::{Event, Micros};
use crate::letter::{Answer, Ask, Key, Letter, Return};
use crate::node::{Errand, Waiting};
use crate::world::World;

impl World {
    /// The destination of the answer to a call of `node`.
    pub(crate) fn back(&self, node: usize, call: u64) -> Return {
        Return { node, life: self.nodes[node].life, call }
    }

    /// Registers a call without sending anything.
    pub(crate) fn expect(&mut self, from: usize, errand: Errand, to: usize) -> Return {
        let call = self.number();
        self.nodes[from].waiting.insert(call, Waiting { to, errand });
        self.back(from, call)
    }

    /// Calls `to`, which may be the node itself. The caller gets exactly one result, by the
    /// deadline.
    pub(crate) fn call(
        &mut self,
        (from, errand): (usize, Errand),
        to: usize,
        (key, ask): (Key, Ask),
        deadline: Micros,
    ) {
        let back = self.expect(from, errand, to);
        let left = deadline.saturating_sub(self.agenda.now());
        if to == from {
            let to_life = back.life;
            self.serve(Letter { from: back, to, to_life, key, ask, left });
        } else if let Some(to_life) = self.nodes[from].links[to] {
            let is_of_client = matches!(
                self.nodes[from].waiting[&back.call].errand,
                Errand::Request(..) | Errand::Acknowledge(..)
            );
            let is_write = is_of_client && matches!(ask, Ask::Call(Call::Store(_)));
            if self.network.is_overloaded() || (is_write && self.skips(from, key, to)) {
                return self.agenda.enter(0, Event::Heard(back, Err(CallError::Overloaded)));
            }
            self.send(Letter { from: back, to, to_life, key, ask, left });
        } else {
            return self.agenda.enter(0, Event::Heard(back, Err(CallError::NotConnected)));
        }
        self.agenda.enter(left, Event::Heard(back, Err(CallError::Late)));
    }

    fn send(&mut self, letter: Letter) {
        let Some(wait) = self.queue(&letter) else {
            return self.note(|| format!("too late to be sent: {letter:?}"));
        };
        if let Ask::Call(Call::Store(_) | Call::Hold { .. } | Call::Propose(_)) = letter.ask
            && self.network.doubles()
            && let Some(delay) = self.network.delay()
        {
            self.agenda.enter(wait + delay, Event::Ask(letter.clone()));
        }
        if let Some(delay) = self.network.delay() {
            self.agenda.enter(wait + delay, Event::Ask(letter));
        } else {
            self.note(|| format!("lost on its way: {letter:?}"));
        }
    }

    /// Delivers a message, unless the receiver has stopped or the network is cut.
    pub(crate) fn deliver(&mut self, letter: Letter) {
        let to = &self.nodes[letter.to];
        if !to.is_up || to.life != letter.to_life {
            return;
        }
        if self.network.passes(letter.from.node, letter.to) {
            self.note(|| format!("n{} gets {letter:?}", letter.to + 1));
            self.serve(letter);
        } else if let Some(later) = self.network.again() {
            self.agenda.enter(later, Event::Ask(letter));
        }
    }

    /// Sends an answer, over the network unless the node called itself.
    pub(crate) fn answer(&mut self, from: usize, back: Return, heard: Result<Answer, CallError>) {
        if back.node == from {
            self.agenda.enter(0, Event::Heard(back, heard));
        } else if let Some(delay) = self.network.delay() {
            self.agenda.enter(delay, Event::Answer(from, back, heard));
        }
    }

    /// Delivers an answer, unless the network is cut.
    pub(crate) fn carry_back(
        &mut self,
        from: usize,
        back: Return,
        heard: Result<Answer, CallError>,
    ) {
        if self.network.passes(from, back.node) {
            self.hear(back, heard);
        } else if let Some(later) = self.network.again() {
            self.agenda.enter(later, Event::Answer(from, back, heard));
        }
    }

    /// Handles the result of a call; later results of the same call are ignored.
    pub(crate) fn hear(&mut self, back: Return, heard: Result<Answer, CallError>) {
        let node = &mut self.nodes[back.node];
        if !node.is_up || node.life != back.life {
            return;
        }
        let Some(Waiting { to, errand }) = node.waiting.remove(&back.call) else { return };
        self.dequeue((back.node, to), back.call, heard.is_ok());
        let heard = match heard {
            Ok(Answer::Holdings(holdings)) => {
                return self.receive_holdings(back.node, to, &errand, &holdings);
            }
            Ok(Answer::Reply(reply)) => Ok(reply),
            Err(error) => Err(error),
        };
        match errand {
            Errand::Request(request, id) => self.request_hears(back.node, request, &id, heard),
            Errand::Vote(request, round) => {
                self.resume_proposal((back.node, request, round), Some((to, heard)));
            }
            Errand::BackOff(request, round) => {
                self.resume_proposal((back.node, request, round), None);
            }
            Errand::Alone(request) => self.has_written_alone(back.node, request, heard),
            Errand::Agree(request, from) => self.hears_copy(back.node, request, &from, &heard),
            Errand::Acknowledge(request, from) => {
                self.hears_stored(back.node, request, &from, heard.is_ok());
            }
            Errand::Hint(owner, id) => self.hint_was_answered(back.node, &owner, id, &heard),
            Errand::Fetch(key, began) => self.fetched(back.node, to, key, began, heard),
            Errand::Compare(key, began) => self.compared((back.node, began), to, key, &heard),
            Errand::Give(key) => self.given(back.node, to, key, &heard),
            Errand::Push | Errand::Holdings(_) => {}
        }
    }
}
