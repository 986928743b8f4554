//! A schedule whose bucket deletes nothing.

use super::guarantees::of_job;
use crate::common::{Cluster, eventually, value};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;

/// As much of S3 as a schedule needs.
#[derive(Default)]
struct Bucket {
    files: BTreeMap<String, Vec<u8>>,
    /// That with which it answers a deletion.
    delete_status: u16,
    /// How many layers it had at the first such answer.
    layers_at_refusal: Option<usize>,
}

impl Bucket {
    fn layers(&self) -> usize {
        self.files.keys().filter(|key| key.contains("/layers/")).count()
    }

    fn serve(&mut self, stream: &TcpStream) -> Option<()> {
        let mut reader = BufReader::new(stream);
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let length = head.iter().find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().expect("a number"))];
        reader.read_exact(&mut body).ok()?;

        let (method, target) = head.first()?.split_once(' ')?;
        let url = url::Url::parse(&format!("http://bucket{}", target.split(' ').next()?)).ok()?;
        let (status, answer) = self.answer(method, &url, body);
        let head = format!(
            "HTTP/1.1 {status} X\r\nContent-Length: {}\r\nETag: \"1\"\r\nConnection: close\r\n\r\n",
            answer.len()
        );
        reader.into_inner().write_all(&[head.into_bytes(), answer].concat()).ok()
    }

    fn answer(&mut self, method: &str, url: &url::Url, body: Vec<u8>) -> (u16, Vec<u8>) {
        let key = url.path().trim_start_matches("/b/").to_owned();
        match (method, url.query()) {
            ("PUT", _) => {
                self.files.insert(key, body);
                (200, Vec::new())
            }
            ("GET", None) => {
                self.files.get(&key).map_or((404, Vec::new()), |own| (200, own.clone()))
            }
            ("GET", Some(_)) => (200, self.list(url).into_bytes()),
            ("DELETE", _) => {
                self.layers_at_refusal = self.layers_at_refusal.or(Some(self.layers()));
                (self.delete_status, Vec::new())
            }
            _ => (400, Vec::new()),
        }
    }

    fn list(&self, url: &url::Url) -> String {
        let query: BTreeMap<_, _> = url.query_pairs().collect();
        let field = |name: &str| query.get(name).map_or("", |value| &value[..]);
        let mut listing = String::new();
        for (key, bytes) in &self.files {
            let Some(rest) = key.strip_prefix(field("prefix")) else { continue };
            if key.as_str() > field("start-after")
                && !(field("delimiter") == "/" && rest.contains('/'))
            {
                listing += &format!(
                    "<Contents><Key>{key}</Key><Size>{}</Size><LastModified>2100-01-01T00:00:00Z</LastModified></Contents>",
                    bytes.len()
                );
            }
        }
        format!("<ListBucketResult>{listing}</ListBucketResult>")
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backups_go_on_when_their_pruning_is_refused_or_meets_an_outage() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address");
    let shared = Arc::new(Mutex::new(Bucket { delete_status: 403, ..Bucket::default() }));
    let served = shared.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            served.lock().serve(&stream);
        }
    });
    let bucket = || shared.lock();

    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let place = format!(
        "s3://b/a?endpoint=http://{address}&allow_http=true&access_key_id=a&secret_access_key=b"
    );
    let schedule = format!(
        "SELECT sharddb.schedule_backup('{place}', full_every => '2 s', keep => '0', detached => true)"
    );
    let job = value(&client, &schedule).await;

    // The backup of a run counts although its pruning fails.
    let is_shown = "error ~ 'could not remove' AND as_of > now() - interval '1 hour'";
    eventually("the job shows both", async || of_job(&client, &job, is_shown).await == "t").await;

    for status in [403, 503] {
        {
            let mut bucket = bucket();
            (bucket.delete_status, bucket.layers_at_refusal) = (status, None);
        }
        let has_gone_on = async || {
            let bucket = bucket();
            bucket.layers_at_refusal.is_some_and(|then| bucket.layers() > then)
        };
        eventually("another layer", has_gone_on).await;
    }
}
