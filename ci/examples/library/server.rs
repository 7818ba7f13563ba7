//! The server under test: counters in memory, with a log on disk.
//!
//! Requests are lines: `increment KEY AMOUNT`, `read KEY` and `reload`. The bug: `reload` reads the log
//! without flushing it first. `--fixed` corrects that. With `--proxy=ADDRESS`, it only forwards requests.

use std::collections::HashMap;
use std::error::Error;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;
use std::{env, thread};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

struct Server {
    counters: HashMap<String, i64>,
    log: BufWriter<File>,
}

impl Server {
    fn execute(&mut self, request: &str) -> Result<i64> {
        match request.split(' ').collect::<Vec<_>>()[..] {
            ["read", key] => Ok(self.counters.get(key).copied().unwrap_or(0)),
            ["increment", key, amount] => {
                let counter = self.counters.entry(key.to_owned()).or_default();
                *counter += amount.parse::<i64>()?;
                self.log.write_all(format!("{key} {counter}\n").as_bytes())?;
                Ok(*counter)
            }
            ["reload"] => {
                if env::args().any(|it| it == "--fixed") {
                    self.log.flush()?;
                }
                let before = std::mem::take(&mut self.counters);
                for (key, value) in
                    fs::read_to_string("log")?.lines().filter_map(|it| it.split_once(' '))
                {
                    self.counters.insert(key.to_owned(), value.parse()?);
                }
                if !before.is_empty() && before != self.counters {
                    eprintln!("error: the log differs from the counters in memory");
                }
                Ok(self.counters.len() as i64)
            }
            _ => Err("unknown request".into()),
        }
    }
}

fn serve(server: &Mutex<Server>, mut stream: TcpStream) -> Result<()> {
    if let Some(address) = env::args().find_map(|it| it.strip_prefix("--proxy=").map(String::from))
    {
        return forward(&stream, &TcpStream::connect(address)?);
    }
    for request in BufReader::new(stream.try_clone()?).lines() {
        let reply = server.lock().unwrap().execute(&request?)?;
        stream.write_all(format!("{reply}\n").as_bytes())?;
    }
    Ok(())
}

fn forward(mut client: &TcpStream, mut storage: &TcpStream) -> Result<()> {
    let mut replies = BufReader::new(storage).lines();
    for request in BufReader::new(client).lines() {
        storage.write_all(format!("{}\n", request?).as_bytes())?;
        let reply = replies.next().ok_or("the storage node has closed the connection")??;
        client.write_all(format!("{reply}\n").as_bytes())?;
    }
    Ok(())
}

fn main() -> Result<()> {
    let [_, address, data, ..] = &env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: counter-server ADDRESS DIRECTORY [--fixed]".into());
    };
    fs::create_dir_all(data)?;
    env::set_current_dir(data)?;
    let log = BufWriter::new(File::options().create(true).append(true).open("log")?);
    let mut server = Server { counters: HashMap::new(), log };
    server.execute("reload")?;
    let (server, listener) = (Mutex::new(server), TcpListener::bind(address)?);
    thread::scope(|scope| {
        for stream in listener.incoming() {
            scope.spawn(|| serve(&server, stream?));
        }
    });
    Ok(())
}
