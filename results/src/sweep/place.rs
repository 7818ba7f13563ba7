//! The places by which reports group clients: the side of a fault, and the data centre if there are several.

use std::fmt;

use itertools::Itertools as _;

use super::{Cell, Clients, Heading, Side, Sweep};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place<'a> {
    pub(super) side: Side,
    /// `None`: all data centres.
    pub(super) datacentre: Option<&'a str>,
}

impl fmt::Display for Place<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.datacentre.iter().try_for_each(|name| write!(f, "{name}, "))?;
        f.write_str(self.side.name())
    }
}

impl Cell {
    /// Returns the clients of each place, in order.
    pub(super) fn places(&self) -> Vec<(Place<'_>, &Clients)> {
        let all = self.datacentres.is_empty().then_some((None, &self.clients));
        let each = self.datacentres.iter().map(|(name, clients)| (Some(name.as_str()), clients));
        let places = all.into_iter().chain(each).flat_map(|(datacentre, clients)| {
            clients.iter().map(move |it| (Place { side: it.side, datacentre }, it))
        });
        places.sorted_by_key(|(place, _)| *place).collect()
    }

    pub(super) fn at(&self, place: Place<'_>) -> Option<&Clients> {
        self.places().into_iter().find(|it| it.0 == place).map(|it| it.1)
    }
}

impl Sweep {
    /// Returns the places that have clients in any cell of `fault`.
    pub(super) fn places<'s>(&'s self, fault: &'s Heading) -> Vec<Place<'s>> {
        self.under(fault).flat_map(Cell::places).map(|it| it.0).sorted().dedup().collect()
    }
}
