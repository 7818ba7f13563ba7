//! A server with `GET` and `SET` of the Redis protocol, and a log: `register ADDRESS DIRECTORY`.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;

struct Store {
    values: HashMap<String, String>,
    log: File,
}

impl Store {
    fn open(directory: &str) -> io::Result<Store> {
        let path = format!("{directory}/log");
        let mut log = File::options().create(true).append(true).open(&path)?;
        File::open(directory)?.sync_all()?;
        let text = fs::read_to_string(&path)?;
        let records = text.lines().filter_map(|it| it.strip_suffix(" ok")?.split_once(' '));
        let values = records.map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        // Ends a record that a crash has torn, and makes the others durable before anyone reads them.
        log.write_all(b"!\n")?;
        log.sync_data()?;
        Ok(Store { values, log })
    }

    fn execute(&mut self, words: &[&str]) -> io::Result<String> {
        Ok(match *words {
            ["SET", key, value] => {
                self.log.write_all(format!("{key} {value} ok\n").as_bytes())?;
                if !cfg!(feature = "bug") {
                    self.log.sync_data()?;
                }
                self.values.insert(key.to_owned(), value.to_owned());
                "+OK".to_owned()
            }
            ["GET", key] => match self.values.get(key) {
                Some(value) => format!("${}\r\n{value}", value.len()),
                None => "$-1".to_owned(),
            },
            // The Redis client asks these to learn whether a node is up, and whether it leads.
            ["ROLE"] => "*1\r\n$6\r\nmaster".to_owned(),
            ["INFO", ..] => "$32\r\nrole:master\nmaster_repl_offset:0".to_owned(),
            _ => "-ERR unknown command".to_owned(),
        })
    }
}

fn serve(mut stream: &TcpStream, store: &Mutex<Store>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut lines = BufReader::new(stream).lines();
    while let Some(mut request) = lines.next().transpose()? {
        // An array has two lines for each word: its length, and the word.
        if let Some(count) = request.strip_prefix('*').and_then(|it| it.parse::<usize>().ok()) {
            let words = lines.by_ref().take(2 * count).skip(1).step_by(2);
            request = words.collect::<io::Result<Vec<_>>>()?.join(" ");
        }
        let reply = store.lock().unwrap().execute(&request.split(' ').collect::<Vec<_>>())?;
        stream.write_all(format!("{reply}\r\n").as_bytes())?;
    }
    Ok(())
}

fn main() -> io::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let store = &Mutex::new(Store::open(&arguments[2])?);
    let listener = TcpListener::bind(&arguments[1])?;
    std::thread::scope(|scope| {
        for stream in listener.incoming().flatten() {
            scope.spawn(move || serve(&stream, store));
        }
    });
    Ok(())
}
