"""An assembly with files, a secret and a volume, whose backups go to the cluster's bucket."""

from laptop import PATIENCE, Laptop

NOTES = """
name: notes
components:
  db:
    command: [sh, -c, 'echo start >>"$MEGAM_VOLUME_DATA/starts"; exec sleep infinity']
    files: app
    secrets: {WORD: {secret: word}}
    volumes: [data]
    backup: {schedule: "30 2 * * *"}
"""
BUCKET_KEYS = {"MEGAM_S3_ACCESS_KEY": "dummy-access", "MEGAM_S3_SECRET_KEY": "dummy-secret"}


def inside(laptop: Laptop, script: str) -> str:
    return laptop.megam("exec", "notes.db.0", "--", "sh", "-c", script).stdout


def launch_notes(laptop: Laptop, requirements: str = "{labels: {megam.pool: workers}}") -> None:
    (laptop.folder / "app").mkdir()
    for name, text in {"notes.yaml": f"{NOTES}    requirements: {requirements}\n", "app/greeting.txt": "hello\n", "word": "open-sesame"}.items():
        (laptop.folder / name).write_text(text)
    laptop.megam("secrets", "set", "notes", "word", "--file", str(laptop.folder / "word"))
    laptop.megam("launch", str(laptop.folder / "notes.yaml"), "--wait", "--wait-timeout", f"{PATIENCE}s")
