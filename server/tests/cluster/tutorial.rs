//! Runs the commands of `docs/tutorial.md`, and compares what they print.

use crate::commands::DEFAULT_PORTS;
use crate::common::{PATIENCE, sharddb};
use crate::manual::{in_repository, read};
use std::path::Path;
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

/// A command that runs in a terminal.
struct Program {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Program {
    fn start(exports: &str, command: &str, temporary: &Path) -> Program {
        let binary = sharddb();
        let folder = Path::new(binary.get_program()).parent().expect("a folder").display();
        let mut child = Command::new("sh")
            .args(["-c", &format!("{exports}\nexec {command}")])
            // Debian's Python is the one that has psycopg.
            .env("PATH", format!("{folder}:/usr/bin:{}", std::env::var("PATH").expect("a path")))
            .env("TMPDIR", temporary)
            .current_dir(in_repository(""))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .expect("a shell");
        Program { lines: BufReader::new(child.stdout.take().expect("a pipe")).lines(), child }
    }

    async fn line(&mut self) -> Option<String> {
        tokio::time::timeout(PATIENCE, self.lines.next_line()).await.expect("output").expect("text")
    }

    /// The rest of its output.
    async fn finish(mut self) -> String {
        let mut output = String::new();
        while let Some(line) = self.line().await {
            output += &(line + "\n");
        }
        assert!(self.child.wait().await.expect("a child").success(), "{output}");
        output
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_application_of_the_tutorial_survives_a_kill() {
    let _turn = DEFAULT_PORTS.lock().await;
    let (page, dir) = (read("docs/tutorial.md"), tempfile::tempdir().expect("a directory"));
    let mut blocks = page.split("```").skip(1).step_by(2).filter_map(|text| text.split_once('\n'));

    // The demo takes other ports if those of the page are in use.
    let mut demo = Program::start("", blocks.next().expect("the demo").1, dir.path());
    let mut hosts = Vec::new();
    while let Some(line) = demo.line().await.filter(|line| !line.contains("Ctrl-C")) {
        let host = line.split_once('@').and_then(|(_, rest)| rest.split('/').next());
        hosts.extend(host.map(str::to_owned));
    }
    assert_eq!(hosts.len(), 3);

    let (mut exports, mut application, mut output) = (String::new(), None, String::new());
    for (language, text) in blocks {
        match language {
            "sh" if text.starts_with("export ") => {
                let usual = "127.0.0.1:5433,127.0.0.1:5434,127.0.0.1:5435";
                exports += &text.replace(usual, &hosts.join(","));
            }
            "sh" => {
                let program = application.insert(Program::start(&exports, text, dir.path()));
                while !program.line().await.expect("a transfer").ends_with("is done") {}
            }
            "text" => {
                let input = demo.child.stdin.as_mut().expect("a pipe");
                input.write_all(text.as_bytes()).await.expect("the demo reads");
                let answer = demo.line().await.expect("an answer");
                assert!(answer.starts_with("node 1"), "{answer}");
                if let Some(program) = application.take() {
                    output = program.finish().await;
                }
            }

            "console" => {
                for step in text.split("$ ").skip(1) {
                    let (command, expected) = step.split_once('\n').expect("a line");
                    let printed = Program::start(&exports, command, dir.path()).finish().await;
                    assert_eq!(printed, expected, "{command}");
                }
            }
            _ => assert_eq!(language, "sql"),
        }
    }
    assert!(output.contains("retrying after a lost connection"), "{output}");

    cli::signals::terminate(demo.child.id().expect("a running demo"));
    demo.finish().await;
}
