//! Compares both ends of an aborted connection with a socket that has received a real RST.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::os::fd::AsFd as _;

use nix::poll::{PollFd, PollFlags, poll};
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags};

use super::*;

const TIMEOUT_MS: u16 = 60_000;

#[derive(Clone, Copy, Debug)]
enum Call {
    Read,
    Write,
}

/// A socket that was registered with epoll while it was connected, as in an event loop.
struct End {
    socket: TcpStream,
    level_triggered: Epoll,
    edge_triggered: Epoll,
}

/// The events of a socket, and the result of the call that follows them.
#[derive(Debug, PartialEq)]
struct Observation {
    poll: Option<PollFlags>,
    epoll: EpollFlags,
    result: Result<usize, io::ErrorKind>,
}

impl End {
    fn new(socket: TcpStream) -> End {
        let register = |mode| {
            let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC).unwrap();
            let flags = EpollFlags::EPOLLIN | EpollFlags::EPOLLRDHUP | mode;
            epoll.add(&socket, EpollEvent::new(flags, 0)).unwrap();
            epoll
        };
        let level_triggered = register(EpollFlags::empty());
        let edge_triggered = register(EpollFlags::EPOLLET);
        End { socket, level_triggered, edge_triggered }
    }

    /// Waits for the end of the connection, and returns the events that announce it and what each call sees.
    fn observe(mut self, calls: [Call; 3]) -> (EpollFlags, [Observation; 3]) {
        events(&self.level_triggered);
        // This takes the socket's lock, and so waits until the kernel has processed the whole RST.
        self.socket.set_nodelay(true).unwrap();
        (events(&self.edge_triggered), calls.map(|call| self.call(call)))
    }

    fn call(&mut self, call: Call) -> Observation {
        let mut polled = [PollFd::new(self.socket.as_fd(), PollFlags::POLLIN | PollFlags::POLLOUT)];
        poll(&mut polled, 0_u8).unwrap();
        let poll = polled[0].revents();
        let epoll = events(&self.level_triggered);
        let result = match call {
            Call::Read => self.socket.read(&mut [0]),
            Call::Write => self.socket.write(&[0]),
        };
        Observation { poll, epoll, result: result.map_err(|it| it.kind()) }
    }
}

fn events(epoll: &Epoll) -> EpollFlags {
    let mut events = [EpollEvent::empty()];
    while epoll.wait(&mut events, TIMEOUT_MS) == Err(nix::Error::EINTR) {}
    events[0].events()
}

fn connection() -> [End; 2] {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    [client, listener.accept().unwrap().0].map(End::new)
}

#[test]
fn both_ends_see_what_a_real_rst_shows() {
    for calls in [[Call::Read, Call::Read, Call::Write], [Call::Write, Call::Write, Call::Read]] {
        let [sender, receiver] = connection();
        sockopt::set_socket_linger(&sender.socket, Some(Duration::ZERO)).unwrap();
        drop(sender);
        let real = receiver.observe(calls);
        assert_eq!(real.1[0].result, Err(io::ErrorKind::ConnectionReset));

        for aborted in 0..2 {
            let ends = connection();
            abort(&ends[aborted].socket.try_clone().unwrap()).unwrap();
            for end in ends {
                assert_eq!(end.observe(calls), real, "{calls:?} after an abort of end {aborted}");
            }
        }
    }
}
